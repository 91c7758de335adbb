package weir;

import java.time.Duration;

/**
 * Sends messages and describes the current one. A message is a String, a {@code byte[]}, or an object of a class
 * with {@link Message}.
 */
public interface Mail {
    /** Returns the address that received the message. */
    Address own();

    /** Returns the sender of the message, or null for an external message, such as a topic record. */
    Address caller();

    /** Sends a message. */
    void send(Address to, Object message);

    /** Sends a message to the caller, if there is one. */
    void reply(Object message);

    /** Sends a message after a delay. The pending message is part of the sender's state, so it survives crashes. */
    void sendAfter(Duration delay, Address to, Object message);

    /** Sends a message after a delay, with a token that lets the sender cancel or replace it. */
    void sendAfter(Duration delay, Address to, Object message, String token);

    /** Cancels the pending message that this address sent with the token. */
    void cancel(String token);
}
