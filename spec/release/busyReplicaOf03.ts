import { takeOrders } from './busyReplica.ts'

await takeOrders()
