# Adds the services of checkout.mjs to single.yaml.
services:
  shop:
    build: .
    command: node checkout.mjs shop
    init: true
    ports: ["127.0.0.1:3221:3211"]
    depends_on:
      stock: { condition: service_healthy }
  stock:
    build: .
    command: node checkout.mjs stock
    init: true
    environment:
      DATABASE_URL: postgres://shop:shop-secret@db/shop
    healthcheck:
      test: [CMD, node, -e, "require('node:net').connect(3211).on('connect', process.exit)"]
      interval: 2s
      start_period: 60s
