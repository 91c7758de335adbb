-- Payments that exceed their country's limit. A rule applies from its time until the country's next rule. A rule
-- without a limit allows every payment.
CREATE TABLE payments (
  card STRING, country STRING, amount DECIMAL(10, 2), paid_at TIMESTAMP_LTZ(3),
  WATERMARK FOR paid_at AS paid_at - INTERVAL '5' SECOND
) WITH ('connector' = 'topic', 'topic' = 'payments', 'format' = 'json');

CREATE TABLE rules (
  country STRING, most DECIMAL(10, 2), since TIMESTAMP_LTZ(3),
  PRIMARY KEY (country) NOT ENFORCED,
  WATERMARK FOR since AS since
) WITH ('connector' = 'topic', 'topic' = 'rules', 'format' = 'json');

CREATE TABLE alerts (card STRING, country STRING, amount DECIMAL(10, 2), most DECIMAL(10, 2), paid_at TIMESTAMP_LTZ(3))
WITH ('connector' = 'topic', 'topic' = 'alerts', 'format' = 'json');

INSERT INTO alerts
SELECT p.card, p.country, p.amount, r.most, p.paid_at
FROM payments AS p JOIN rules FOR SYSTEM_TIME AS OF p.paid_at AS r ON p.country = r.country
WHERE p.amount > r.most;
