package brigade;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;

/** Plays the steps of test_gate_traces.py, one a line, and prints what each has admitted and refused. */
final class Play {
    private final Map<String, PoolQueue> gates = new HashMap<>();
    private final Map<String, PoolQueue.Visit> visits = new HashMap<>();
    private final Map<String, PoolQueue.Ticket> tickets = new LinkedHashMap<>();
    private final List<String> woken = new ArrayList<>();
    private long now;

    public static void main(String[] arguments) {
        Play play = new Play();
        new Scanner(System.in).useDelimiter("\n").forEachRemaining(line -> System.out.println(play.step(line.split(" "))));
    }

    private String step(String[] words) {
        String name = words[1];
        woken.clear();
        switch (words[0]) {
            case "gate" -> gates.put(name, new PoolQueue(Integer.parseInt(words[2]), PoolQueue.WAIT, Integer.parseInt(words[3])));
            case "request" -> visits.put(name, new PoolQueue.Visit(words[2], Integer.parseInt(words[3]), words[4].equals("1")));
            case "join" -> tickets.put(name, gates.get(words[3]).join(visits.get(words[2]), () -> woken.add(name), now));
            case "leave" -> tickets.get(name).leave();
            case "room" -> gates.get(name).refuseLast();
            case "grow" -> gates.get(name).grow(Integer.parseInt(words[2]));
            default -> {
                now = Math.round(Double.parseDouble(name) * Background.SECOND);
                tickets.values().stream().filter(ticket -> ticket.until() <= now).forEach(PoolQueue.Ticket::refuse);
            }
        }
        return String.join(" ", woken.stream().map(one -> (tickets.get(one).state() == PoolQueue.State.ADMITTED ? "+" : "-") + one).toList());
    }
}
