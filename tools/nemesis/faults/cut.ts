import { drop, from } from '../firewall.ts'
import type { Server } from '../server.ts'
import { all, type Fault } from './fault.ts'

/** Cuts the victims off from the other servers, not from clients. Effects: dropped packets. */
export const cut: Fault = ({ victims, others }) =>
  all([...dropPackets(victims, others), ...dropPackets(others, victims)])

/** Drops packets between the victims and the others in one direction only. Effects: dropped packets. */
export const oneWayCut: Fault = ({ victims, others, strength }) =>
  all(strength < 0.5 ? dropPackets(victims, others) : dropPackets(others, victims))

function dropPackets(receivers: readonly Server[], senders: readonly Server[]): (() => number)[] {
  const matches = senders.map(({ site }) => from(site))
  return receivers.map(({ site }) => drop(site, matches))
}
