/** Runs the specs of clients over TCP again, over WebSockets. That needs a process that has not loaded them. */
import { useWire } from './harness.ts'
import './client.spec.ts'
import './client.bounds.spec.ts'
import './client.failover.spec.ts'
import './client.hostile.spec.ts'
import './client.watch.spec.ts'

useWire('ws')
