# Acme has 100 free units, and pays 2 cents for each further one.
steps:
  - clock: 2026-01-05T10:00:00Z
    insert:
      plans:
        - {account: acme, included: 100, unit_cents: 2}
      usage:
        - {id: a, account: acme, units: 400, used_at: 2026-01-05T10:00:00Z}
        - {id: a, account: acme, units: 400, used_at: 2026-01-05T10:00:00Z}
    expect:
      totals:
        - {account: acme, period: 2026-01, units: 400, cents: 600}
      archive:
        - {id: a}

  # The second event crosses the quota of 1,000.
  - insert:
      usage:
        - {id: b, account: acme, units: 700, used_at: 2026-01-20T10:00:00Z}
        - {id: c, account: acme, units: 50, used_at: 2026-01-21T10:00:00Z}
    watermark: 2026-01-22T00:00:00Z
    expect:
      quota_alerts:
        - {account: acme, period: 2026-01, units: 1100}
      invoices: []

  # A new price applies to the open month.
  - insert:
      plans:
        - {account: acme, included: 100, unit_cents: 3}
    expect:
      totals:
        - {account: acme, units: 1150, cents: 3150}

  - clock: 2026-02-03T00:00:01Z
    expect:
      invoices:
        - {invoice: "acme:2026-01", cents: 3150}
