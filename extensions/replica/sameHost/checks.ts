import { NEVER } from 'rxjs'
import { ConfigError, type DurableMachine } from 'rxraft'
import type { ReplicaOptions } from '../options.ts'
import { checkAssembly } from '../start.ts'
import { loopbackNetwork } from './network.ts'

const DECIDED = ['discover', 'dnsServers', 'listen', 'advertise', 'secret', 'id'] as const

/** Throws `ConfigError` for options that do not go with `sameHost`. Opens nothing. */
export function checkSameHost<S, C, R, Q, A>(options: ReplicaOptions<S, C, R, Q, A>): void {
  for (const name of DECIDED)
    if (options[name] !== undefined)
      throw new ConfigError(
        name,
        'given together with `sameHost`',
        'left out, because the processes of one host choose their own ports, ids and secret. For several hosts, leave out `sameHost`',
      )
  if (typeof options.bootstrap === 'number')
    throw new ConfigError(
      'bootstrap',
      options.bootstrap,
      '{ until }, false or left out: with `sameHost`, the first process begins the cluster',
    )
  const machine = Object(options.machine) as Partial<DurableMachine<C, R>>
  if (machine.open !== undefined && machine.keepIn === undefined)
    throw new ConfigError(
      'machine',
      'a durable machine without `keepIn`',
      'one with that method, such as sqlite(): with `sameHost`, each process needs a database of its own',
    )
  checkAssembly(options, (id) => loopbackNetwork(options, id, '0'.repeat(64), () => NEVER))
}
