import type { ApplyContext } from 'rxraft'
import { enqueue } from 'rxraft/coordination'
import { Table } from 'rxraft/table'
import { takeOrders } from './busyReplica.ts'

// The hashes of 0.4 and of later releases differ for a field that is undefined.
const initial = {
  rows: Table.empty<string, { shop: string; note: undefined }>({ indexes: ['shop'] }),
}

await takeOrders({
  initial,
  apply: ({ rows }: typeof initial, order: string, context: ApplyContext) => [
    { rows: rows.with(order, { shop: order.slice(0, 4), note: undefined }) },
    enqueue(context, 'mails', order),
  ],
  query: ({ rows }: typeof initial) => [...rows.keys()],
})
