import { atRandom, drop } from '../firewall.ts'
import { all, type Fault } from './fault.ts'

/** Share of lost packets: TCP works well with the lowest, and hardly with the highest. */
const LOSS_SHARE: readonly [min: number, max: number] = [0.03, 0.4]

/** Drops some of the packets that the victims receive. Effects: dropped packets. */
export const loss: Fault = ({ victims, strength }) => {
  const [min, max] = LOSS_SHARE
  const match = atRandom(min + strength * (max - min))
  return all(victims.map(({ site }) => drop(site, [match])))
}
