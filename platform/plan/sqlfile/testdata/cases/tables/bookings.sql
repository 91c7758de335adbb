CREATE TABLE bookings (
  booking_id INT,
  room STRING,
  guests INT,
  booked_at TIMESTAMP(3),
  WATERMARK FOR booked_at AS booked_at - INTERVAL '10' MINUTE
) WITH (
  'connector' = 'filesystem',
  'path' = '${tables}/bookings.jsonl',
  'format' = 'debezium-json'
);
