pipeline: alerts
sources:
  flights: {topic: flights}
