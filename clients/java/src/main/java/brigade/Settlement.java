package brigade;

/**
 * The answer to a settlement.
 *
 * @param settled false if nothing was reserved, it was settled before, or it is left to the backlog
 * @param refunded whole tokens that went back
 * @param overdraft whole tokens that were used beyond the reservation
 */
public record Settlement(boolean settled, long refunded, long overdraft) {
    static final Settlement NONE = new Settlement(false, 0, 0);
}
