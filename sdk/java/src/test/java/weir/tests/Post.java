package weir.tests;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import weir.Egress;
import weir.Http;
import weir.Mail;
import weir.Message;
import weir.Name;
import weir.Nullable;
import weir.OnAnswer;
import weir.OnMessage;
import weir.Request;
import weir.Response;
import weir.Stateful;
import weir.Value;
import weir.tests.Act.Colour;

/** A stateful function. */
final class Post {
    private Post() {}

    @Message
    record Add(long n, @Nullable Instant at) {}

    @Message("tests/sum")
    record Sum(long total, List<Colour> colours) {}

    @Message("tests/over")
    record Over() {}

    /** Counts. */
    @Stateful("tests/counter")
    static void post(Add add, Value<Long> total, Mail mail) {
        total.set(total.orElse(0L) + add.n());
        mail.reply(new Sum(total.get(), List.of(Colour.RED)));
        mail.sendAfter(Duration.ofMinutes(1), mail.own(), new Over(), "over");
    }

    @OnMessage("post")
    static void over(Over over, Value<Long> total, @Name("tests/told") Egress<String> told, Http more, Mail mail) {
        told.send(mail.own().id(), total.get() + " are over");
        more.send(Request.get("http://example.com/" + total.get()).header("Accept", "text/plain").payload(new byte[] {1}));
        mail.sendAfter(Duration.ofHours(1), mail.own(), new Over(), "again");
    }

    @OnAnswer("post")
    static void more(Response answer, Value<Long> total) {
        if (answer.status() == 200 && answer.payload().length == 1) {
            total.set(total.get() + Long.parseLong(new String(answer.body(), StandardCharsets.UTF_8)));
        }
    }

    @OnMessage("post")
    static void word(String word, Mail mail) {
        mail.cancel("again");
    }
}
