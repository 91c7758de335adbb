steps:
  - insert:
      orders:
        - {id: 1, city: Oslo, amount: 19.90}
        - {id: 2, city: Lima, amount: 0}
    expect:
      revenue:
        - {city: Oslo, orders: 1, total: 19.90}

  - insert:
      orders:
        - {id: 3, city: Oslo, amount: 5.10}
    expect:
      revenue:
        - {city: Oslo, orders: 2, total: 25.00}
