package cases.messages;

import java.time.Duration;
import weir.Egress;
import weir.Mail;
import weir.Message;
import weir.Name;
import weir.OnMessage;
import weir.State;
import weir.Stateful;

class Counters {
    @Message
    record More(long n) {}

    @Message
    record Sum(long total) {}

    @Message("conformance/over")
    record Over() {}

    @State
    static class Total {
        long n;
    }

    @Stateful("conformance/counter")
    static void messages(More more, Total total, Mail mail) {
        total.n += more.n();
        mail.reply(new Sum(total.n));
        mail.sendAfter(Duration.ofHours(1), mail.own(), new Over(), "over"); // replaces the previous one
    }

    @OnMessage("messages")
    static void over(Over over, Total total, @Name("conformance/told") Egress<Sum> told, Mail mail) {
        told.send(mail.own().id(), new Sum(total.n));
        total.n = 0;
    }
}
