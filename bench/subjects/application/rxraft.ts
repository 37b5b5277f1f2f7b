/** An application with a node in its own process. */
import { firstValueFrom } from 'rxjs'
import { raft, type Machine } from 'rxraft'
import { fail } from '../../harness/load.ts'
import { runWorker } from '../../harness/worker.ts'
import { leads, serverOptionsOf } from '../../node.ts'
import { actionsOf } from './actions.ts'

interface Put {
  readonly key: string
  readonly value: string
}

const machine: Machine<Map<string, string>, Put, null, string, string | undefined> = {
  initial: new Map(),
  apply: (values, { key, value }) => [values.set(key, value), null],
  snapshot: (values) => [new Map(values)],
  query: (values, key) => values.get(key),
}

runWorker(async (config) => {
  const node = raft({ ...serverOptionsOf(config), machine, strict: false })
  node.status$.subscribe({ error: fail })
  node.connect()
  await node.ready()
  const actions = await actionsOf({
    write: (key, value) => node.apply({ key, value }),
    read: (key) => firstValueFrom(node.query(key)),
    watch: (onValue) =>
      Promise.resolve(node.commits$.subscribe(({ command }) => onValue(command.value))),
  })
  return { leads: await leads(node), actions }
})
