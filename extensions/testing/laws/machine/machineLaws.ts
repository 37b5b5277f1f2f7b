import { firstValueFrom, timer } from 'rxjs'
import { ConfigError } from '../../../../lib/protocol/errors.ts'
import { isFingerprint } from '../../../../lib/protocol/comparison/fingerprints.ts'
import type { DurableMachine } from '../../../../lib/types/durableMachine.ts'
import type { Machine } from '../../../../lib/types/machine.ts'
import { refuseSurplus, refuseUnknownNames } from '../../arguments.ts'
import { assertEqual } from '../assertions.ts'
import { lawsOf, type JestTestFunction, type Law, type TestFunction } from '../law.ts'
import { checkSamples } from './checkSamples.ts'
import { durableLaws } from './durableLaws.ts'
import { DurableReplica } from './durableReplica.ts'
import { checkPureQueries } from './pureQueries.ts'
import { ReducerReplica } from './reducerReplica.ts'
import { comparable, entriesOf, observe, type MachineSamples, type Replica } from './replica.ts'

/**
 * Adds a test for each law of a state machine. Pass a reducer, or a function that returns a durable machine with a new
 * database.
 *
 * ```ts
 * machineLaws(it, seats, { commands, queries })
 * machineLaws(it, () => sqlite(newPath(), bank), { commands, queries })
 * ```
 */
export function machineLaws<S, C, R, Q, A>(
  test: TestFunction | JestTestFunction,
  machine: Machine<S, C, R, Q, A> | (() => DurableMachine<C, R, Q, A>),
  samples: NoInfer<MachineSamples<C, Q>>,
): void {
  refuseSurplus('machineLaws', arguments.length, 3)
  refuseUnknownNames('machineLaws', samples)
  if (!(samples?.commands?.length >= 2)) {
    throw new ConfigError('commands', samples?.commands, 'a list of at least two commands')
  }
  if (typeof machine !== 'function') {
    if ('open' in machine) throw wrongKind(machine)
    return commonLaws(lawsOf(test), () => Promise.resolve(new ReducerReplica<C>(machine)), samples)
  }
  const opened: DurableReplica<C>[] = []
  const it = lawsOf(test, async () => {
    for (const replica of opened.splice(0)) await replica.machine.close()
  })
  const start = (): Promise<DurableReplica<C>> => {
    const made = machine()
    if (typeof made.open !== 'function') throw wrongKind(made)
    opened.push(new DurableReplica<C>(made))
    return opened.at(-1)!.start()
  }
  commonLaws(it, start, samples)
  durableLaws(it, start, samples)
}

const wrongKind = (machine: unknown): ConfigError =>
  new ConfigError('machine', machine, 'a reducer, or a function that returns a new durable machine')

/** Places among the commands at which a snapshot is tried. */
const MAX_CUTS = 8

function commonLaws<C>(
  it: Law,
  start: () => Promise<Replica<C>>,
  samples: MachineSamples<C, unknown>,
): void {
  /** Applies the commands from `first` on, and returns all that can be seen of it. */
  const finish = async (replica: Replica<C>, first = 0) => ({
    results: comparable(await replica.apply(entriesOf(samples).slice(first))),
    ...(await observe(replica, samples)),
  })

  it('applies commands, leaves them unchanged, and has a valid fingerprint or none', async () => {
    const [replica, entries] = [await start(), entriesOf(samples)]
    const results = await replica.apply(entries)
    if (results.every((result) => !result.ok)) throw results[0]!.error
    assertEqual(entries, entriesOf(samples))
    await checkSamples(await start(), samples)
    const fingerprint = String((await replica.fingerprint()) ?? 0)
    if (isFingerprint(fingerprint)) return
    throw new TypeError(
      `the fingerprint is "${fingerprint}": expected 1 to 64 visible ASCII characters`,
    )
  })

  it('reaches the same results and state on another server at a later time', async () => {
    const first = await finish(await start())
    await firstValueFrom(timer(3))
    assertEqual(await finish(await start()), first)
  })

  it('reaches the same results and state however commands are batched, with queries between them', async () => {
    const replica = await start()
    const results: unknown[] = []
    for (const entry of entriesOf(samples)) {
      await observe(replica, samples)
      results.push(...comparable(await replica.apply([entry])))
    }
    assertEqual({ results, ...(await observe(replica, samples)) }, await finish(await start()))
  })

  if (samples.pureQueries === true)
    it('keeps the promise of pureQueries', async () => checkPureQueries(await start(), samples))

  it('changes nothing with a command that fails', async () => {
    const replica = await start()
    for (const entry of entriesOf(samples)) {
      const before = await observe(replica, samples)
      const [result] = await replica.apply([entry])
      if (!result!.ok) assertEqual(await observe(replica, samples), before)
    }
  })

  it('continues on another server from a snapshot that is read after later commands', async () => {
    const { length } = samples.commands
    for (let cut = length; cut >= 0; cut -= Math.ceil(length / MAX_CUTS)) {
      const [source, target] = [await start(), await start()]
      await source.apply(entriesOf(samples).slice(0, cut))
      const before = await observe(source, samples)
      const read = await source.snapshot()
      const after = await finish(source, cut)
      await target.restore(await read())
      assertEqual(await observe(target, samples), before)
      assertEqual(await finish(target, cut), after)
    }
  })
}
