package weir;

/**
 * The location of a row in its topic.
 *
 * @param partition the topic's partition
 * @param sequence the sequence number of the message
 * @param row the row within its message
 */
public record Position(int partition, long sequence, int row) {}
