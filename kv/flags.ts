import type { ConfigError } from 'rxraft'
import { TUNING } from './tuning.ts'

/** Says which flag has made an option of the library invalid. */
export const formatConfigError = ({ option, message }: ConfigError): string =>
  `option '${FLAGS.get(option) ?? option}' is invalid: ${inFlags(message)}`

/** Replaces names of options by flags in a message of the library. */
export const inFlags = (message: string): string =>
  message
    .replace(/ \(or `insecureTrustNetwork`[^)]*\)/, '')
    .replace('`bootstrap: false`', '--bootstrap false')
    .replace("`bootstrap: { until: 'TIME' }`", '--bootstrap TIME')
    .replace(', or raise `maxClients`', '')
    .replaceAll('`bootstrap.until`', '--bootstrap')
    .replace('`keepFor` to Infinity', '--archive-keep forever')
    .replace('call resize()', 'run rxraft members resize')
    .replace(/`(\w+)`/g, (name, option: string) => FLAGS.get(option) ?? name)

const FLAGS = new Map([
  ['id', '--id'],
  ['http', '--http'],
  ['members', '--member'],
  ['witnesses', '--member'],
  ['peers', '--member'],
  ['addresses', '--member'],
  ['priorities', '--priority'],
  ['directory', '--data'],
  ['discover', '--discover'],
  ['voters', '--voters'],
  ['bootstrap', '--bootstrap'],
  ['bootstrap.until', '--bootstrap'],
  ['advertise', '--advertise'],
  ['dnsServers', '--dns-server'],
  ['listen', '--listen'],
  ['cluster', '--cluster'],
  ['secret', '--secret-file'],
  ['clients.listen', '--clients'],
  ['clients.secret', '--clients-secret-file'],
  ['origins', '--clients-origin'],
  ['trustProxy', '--trust-proxy'],
  ['tls', '--tls-ca'],
  ['tls.ca', '--tls-ca'],
  ['tls.cert', '--tls-cert'],
  ['tls.key', '--tls-key'],
  ['adaptiveTimeouts', '--adaptive-timeouts'],
  ['maxCommandBytes', '--max-value'],
  ['maxAppendBytes', '--max-value'],
  ['maxDescriptors', '--max-descriptors'],
  ['segmentSize', '--segment'],
  ['backupEvery', '--archive-every'],
  ['keepFor', '--archive-keep'],
  ['publicKey', '--archive-public-key'],
  ...Object.entries(TUNING).map(([name, [usage]]) => [name, usage.split(' ')[0]!] as const),
])
