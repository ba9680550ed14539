package brigade;

/**
 * What a client has counted since it was made.
 *
 * @param undecided decisions that no node took
 * @param failovers requests that one node did not answer, or could not decide
 * @param unsettled settlements, and reports of undecided calls, that no node took or that had no effect
 */
public record Counts(long undecided, long failovers, long unsettled) {
}
