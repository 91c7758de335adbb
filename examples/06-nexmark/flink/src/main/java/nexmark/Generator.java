package nexmark;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import org.apache.flink.table.data.GenericRowData;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.data.StringData;
import org.apache.flink.table.data.TimestampData;

/**
 * Generates event k from k alone, as a row of {@link Schemas#EVENT}. Strings are generated as bytes, which is
 * Flink's internal format. Not thread-safe.
 */
final class Generator {
  private static final long BASE_TIME_MS = 1_436_918_400_000L; // 2015-07-15T00:00:00Z
  private static final int EVENTS_A_SECOND = 10_000; // of event time
  private static final int FIRST_ID = 1000;
  private static final int FIRST_CATEGORY = 10;
  private static final int HORIZON_EVENTS = 1666;
  private static final int ACTIVE_PEOPLE = 1000;
  private static final int AUCTIONS_IN_FLIGHT = 100;
  private static final int LEAD = 10; // IDs that do not exist yet but can be referenced
  private static final int HOT_EVERY = 100; // one in this many IDs is hot
  private static final int CHANNELS = 10_000;
  private static final long URL_SEED = 1L << 40;
  private static final long HOT_URL_SEED = 1L << 41;

  private static final byte[][] FIRST_NAMES =
      texts("Peter", "Paul", "Luke", "John", "Saul", "Vicky", "Kate", "Julie", "Sarah", "Deiter", "Walter");
  private static final byte[][] LAST_NAMES =
      texts("Shultz", "Abrams", "Spencer", "White", "Bartels", "Walton", "Smith", "Jones", "Noris");
  private static final StringData[] CITIES =
      strings("Phoenix", "Los Angeles", "San Francisco", "Boise", "Portland", "Bend", "Redmond", "Seattle", "Kent", "Cheyenne");
  private static final StringData[] STATES = strings("AZ", "CA", "ID", "OR", "WA", "WY");
  private static final StringData[] HOT_CHANNELS = strings("Google", "Facebook", "Baidu", "Apple");

  private final EventRandom random = new EventRandom();
  private final byte[] buffer = new byte[1024];
  private final StringData[] channels = new StringData[CHANNELS];
  private final StringData[] urls = new StringData[CHANNELS];
  private final StringData[] hotUrls = new StringData[HOT_CHANNELS.length];

  Generator() {
    for (int i = 0; i < CHANNELS; i++) {
      channels[i] = StringData.fromString("channel-" + i);
      random.seed(URL_SEED + i);
      String url = baseUrl();
      if (random.nextInt(10) != 0) {
        url += "&channel_id=" + Math.abs(Integer.reverse(i));
      }
      urls[i] = StringData.fromString(url);
    }
    for (int i = 0; i < hotUrls.length; i++) {
      random.seed(HOT_URL_SEED + i);
      hotUrls[i] = StringData.fromString(baseUrl());
    }
  }

  RowData event(long k) {
    random.seed(k);
    int offset = (int) (k % 50);
    long timeMs = timeMs(k);
    GenericRowData row = new GenericRowData(5);
    TimestampData time = TimestampData.fromEpochMillis(timeMs);
    row.setField(4, time);
    if (offset < 1) {
      row.setField(0, 0);
      row.setField(1, person(k));
    } else if (offset < 4) {
      row.setField(0, 1);
      row.setField(2, auction(k, timeMs));
    } else {
      row.setField(0, 2);
      row.setField(3, bid(k));
    }
    return row;
  }

  private long timeMs(long k) {
    return BASE_TIME_MS + k * 1000 / EVENTS_A_SECOND;
  }

  private RowData person(long k) {
    byte[] first = FIRST_NAMES[random.nextInt(FIRST_NAMES.length)];
    byte[] last = LAST_NAMES[random.nextInt(LAST_NAMES.length)];
    int end = put(put(put(0, first), ' '), last);
    byte[] name = Arrays.copyOf(buffer, end);

    end = put(text(0, 7, (byte) ' '), '@');
    end = text(end, 5, (byte) ' ');
    end = put(end, DOT_COM);
    byte[] email = Arrays.copyOf(buffer, end);

    end = 0;
    for (int group = 0; group < 4; group++) {
      if (group > 0) {
        end = put(end, ' ');
      }
      int digits = random.nextInt(10_000);
      for (int unit = 1000; unit > 0; unit /= 10) {
        end = put(end, '0' + digits / unit % 10);
      }
    }
    byte[] card = Arrays.copyOf(buffer, end);
    StringData city = CITIES[random.nextInt(CITIES.length)];
    StringData state = STATES[random.nextInt(STATES.length)];
    int taken = 8 + name.length + email.length + card.length + sizeBytes(city) + sizeBytes(state);
    return GenericRowData.of(
        FIRST_ID + lastPerson(k), StringData.fromBytes(name), StringData.fromBytes(email),
        StringData.fromBytes(card), city, state, extra(taken, 200));
  }

  private RowData auction(long k, long timeMs) {
    long seller = FIRST_ID
        + (random.nextInt(4) > 0 ? lastPerson(k) / HOT_EVERY * HOT_EVERY : randomPerson(k));
    long category = FIRST_CATEGORY + random.nextInt(5);
    long initialBid = price();
    long horizonMs = timeMs(k + HORIZON_EVENTS) - timeMs;
    long expiresMs = timeMs + 1 + random.nextInt((int) Math.max(2 * horizonMs, 1));
    byte[] item = Arrays.copyOf(buffer, text(0, 20, (byte) ' '));
    byte[] description = Arrays.copyOf(buffer, text(0, 100, (byte) ' '));
    long reserve = initialBid + price();
    return GenericRowData.of(
        FIRST_ID + lastAuction(k), StringData.fromBytes(item), StringData.fromBytes(description),
        initialBid, reserve, TimestampData.fromEpochMillis(expiresMs), seller, category,
        extra(48 + item.length + description.length, 500));
  }

  private RowData bid(long k) {
    long auction = FIRST_ID
        + (random.nextInt(2) > 0 ? lastAuction(k) / HOT_EVERY * HOT_EVERY : randomAuction(k));
    long bidder = FIRST_ID
        + (random.nextInt(4) > 0 ? lastPerson(k) / HOT_EVERY * HOT_EVERY + 1 : randomPerson(k));
    long price = price();
    StringData channel;
    StringData url;
    if (random.nextInt(2) > 0) {
      int i = random.nextInt(HOT_CHANNELS.length);
      channel = HOT_CHANNELS[i];
      url = hotUrls[i];
    } else {
      int i = random.nextInt(CHANNELS);
      channel = channels[i];
      url = urls[i];
    }
    return GenericRowData.of(auction, bidder, price, channel, url, extra(32, 100));
  }

  private static long lastPerson(long k) {
    return k / 50;
  }

  /** The zero-based number of the newest auction at the time of event k. */
  private static long lastAuction(long k) {
    return k / 50 * 3 + Math.min(k % 50 - 1, 2);
  }

  private long randomPerson(long k) {
    long people = lastPerson(k) + 1;
    int active = (int) Math.min(people, ACTIVE_PEOPLE);
    return people - active + random.nextInt(active + LEAD);
  }

  private long randomAuction(long k) {
    long newest = lastAuction(k);
    long oldest = Math.max(newest - AUCTIONS_IN_FLIGHT, 0);
    return oldest + random.nextInt((int) (newest - oldest) + 1 + LEAD);
  }

  /** Log-uniform in 100 to 100,000,000. */
  private long price() {
    return (long) Math.floor(Math.pow(10, random.nextDouble() * 6) * 100 + 0.5);
  }

  /** Pads a row to the average size in bytes, within 20%. The argument taken is the size so far. */
  private StringData extra(int taken, int average) {
    int missing = average - taken;
    int delta = (missing + 2) / 5; // 20%, rounded
    int length = missing - delta + (delta == 0 ? 0 : random.nextInt(2 * delta));
    byte[] text = new byte[length];
    for (int i = 0; i < length; i++) {
      text[i] = (byte) ('a' + random.nextInt(26));
    }
    return StringData.fromBytes(text);
  }

  /**
   * Writes 3 to limit-1 characters at an offset of the buffer, without leading or trailing spaces, and returns the
   * end offset.
   */
  private int text(int from, int limit, byte special) {
    int end = from + 3 + random.nextInt(limit - 3);
    for (int i = from; i < end; i++) {
      buffer[i] = random.nextInt(13) == 0 ? special : (byte) ('a' + random.nextInt(26));
    }
    while (end > from && buffer[end - 1] == ' ') {
      end--;
    }
    int start = from;
    while (start < end && buffer[start] == ' ') {
      start++;
    }
    System.arraycopy(buffer, start, buffer, from, end - start);
    return from + end - start;
  }

  private String baseUrl() {
    StringBuilder url = new StringBuilder("https://www.nexmark.com");
    for (int i = 0; i < 3; i++) {
      url.append('/').append(new String(buffer, 0, text(0, 5, (byte) '_'), StandardCharsets.US_ASCII));
    }
    return url.append("/item.htm?query=1").toString();
  }

  private static final byte[] DOT_COM = ".com".getBytes(StandardCharsets.US_ASCII);

  private int put(int at, int character) {
    buffer[at] = (byte) character;
    return at + 1;
  }

  private int put(int at, byte[] text) {
    System.arraycopy(text, 0, buffer, at, text.length);
    return at + text.length;
  }

  private static int sizeBytes(StringData ascii) {
    return ascii.toBytes().length;
  }

  private static byte[][] texts(String... from) {
    return Arrays.stream(from).map(s -> s.getBytes(StandardCharsets.US_ASCII)).toArray(byte[][]::new);
  }

  private static StringData[] strings(String... from) {
    return Arrays.stream(from).map(StringData::fromString).toArray(StringData[]::new);
  }
}
