import { run } from './command.ts'
import { inside, type Site } from './network.ts'

let chains = 0

/**
 * Drops incoming packets of a server that match one of the rules. The returned function removes the rules
 * and returns the number of dropped packets.
 */
export function drop(site: Site, matches: readonly string[]): () => number {
  const chain = `nemesis-${chains++}`
  const [program, ...args] = inside(site, ['iptables-restore', '--noflush'])
  const rules = matches.map((match) => `-A ${chain} ${match} -j DROP`)
  const table = ['*filter', `:${chain} - [0:0]`, ...rules, `-I INPUT -j ${chain}`, 'COMMIT', '']
  run(program!, args, table.join('\n'))
  return () => {
    const dropped = packets(iptables(site, '-nvxL', chain))
    iptables(site, '-D', 'INPUT', '-j', chain)
    iptables(site, '-F', chain)
    iptables(site, '-X', chain)
    return dropped
  }
}

function iptables(site: Site, ...args: string[]): string {
  const [program, ...rest] = inside(site, ['iptables', '-w', ...args])
  return run(program!, rest)
}

/** Sums up the dropped packets in the output of `iptables -nvxL`. */
export function packets(list: string): number {
  const counts = list.matchAll(/^\s*(\d+)\s+\d+\s+DROP\b/gm)
  return [...counts].reduce((sum, [, count]) => sum + Number(count), 0)
}

export const from = (peer: Site): string => `-s ${peer.host}/32`

/** Matches each packet with this probability, 0 to 1. */
export const atRandom = (probability: number): string =>
  `-m statistic --mode random --probability ${probability.toFixed(3)}`
