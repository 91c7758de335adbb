pipeline: alerts
sorces:
  flights: {topic: flights}
