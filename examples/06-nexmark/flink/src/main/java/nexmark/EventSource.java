package nexmark;

import java.util.concurrent.CountDownLatch;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.OpenContext;
import org.apache.flink.api.common.functions.RichMapFunction;
import org.apache.flink.api.connector.source.lib.NumberSequenceSource;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.runtime.typeutils.InternalTypeInfo;

/**
 * Events 0 to n-1 as a bounded stream. With p tasks, task i generates the events i, i+p, i+2p and so on, so all
 * tasks stay at the same event time.
 */
final class EventSource {
  static DataStream<RowData> of(StreamExecutionEnvironment env, long events) {
    int tasks = env.getParallelism();
    if (events % tasks != 0) {
      throw new IllegalArgumentException("the number of events must be a multiple of the parallelism");
    }
    Make.started = new CountDownLatch(tasks);
    return env.fromSource(new NumberSequenceSource(0, events - 1), WatermarkStrategy.noWatermarks(), "numbers")
        .map(new Make(events / tasks, tasks))
        .returns(InternalTypeInfo.of(Schemas.EVENT))
        .name("events");
  }

  private static final class Make extends RichMapFunction<Long, RowData> {
    /** Each task waits for the others before its first event. Otherwise a fast task could take two splits. */
    static CountDownLatch started;

    private final long eventsPerTask;
    private final int tasks;
    private transient Generator generator;
    private transient int uncounted;

    Make(long eventsPerTask, int tasks) {
      this.eventsPerTask = eventsPerTask;
      this.tasks = tasks;
    }

    @Override
    public void open(OpenContext context) {
      generator = new Generator();
      uncounted = -1;
    }

    @Override
    public RowData map(Long number) throws InterruptedException {
      if (uncounted < 0) {
        started.countDown();
        started.await();
        uncounted = 0;
      }
      if (++uncounted == 256) {
        Meter.made.add(uncounted);
        uncounted = 0;
      }
      long k = tasks == 1 ? number : number % eventsPerTask * tasks + number / eventsPerTask;
      return generator.event(k);
    }

    @Override
    public void close() {
      Meter.made.add(Math.max(uncounted, 0));
      uncounted = 0;
    }
  }

  private EventSource() {}
}
