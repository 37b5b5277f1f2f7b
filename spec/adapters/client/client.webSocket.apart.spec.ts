/** Runs the specs of clients over TCP again, over WebSockets. That needs a process that has not loaded them. */
import { useWire } from './harness.ts'
import './client.quick.spec.ts'
import './client.bounds.apart.spec.ts'
import './client.failover.spec.ts'
import './client.hostile.quick.spec.ts'
import './client.watch.spec.ts'

useWire('ws')
