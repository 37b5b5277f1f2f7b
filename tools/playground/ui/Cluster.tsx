import { useState } from 'preact/hooks'
import { addLetter, propose, setLinks, setRunning, setSlow, type Edit } from '../model/edits.ts'
import type { Moment } from '../model/moment.ts'
import { newcomerOf } from '../model/scenario.ts'
import { isVoter } from '../model/words.ts'
import { Ring } from './Ring.tsx'
import type { Playground } from './usePlayground.ts'

/** The cluster at the slider's time, and what a visitor can do to the chosen server. */
export function Cluster({ moment, playground }: { moment: Moment; playground: Playground }) {
  const { scenario, at, edit } = playground
  const [chosen, choose] = useState('a')
  const server = moment.servers.find(({ id }) => id === chosen) ?? moment.servers[0]!
  const { id, isUp, isSlow } = server
  const ids = moment.servers.map((it) => it.id)
  const peers = ids.filter((it) => it !== id)
  const isAlone = peers.every((peer) => !moment.isOpen(id, peer))
  const [leader] = moment.leaders
  const isMember = isVoter((leader ?? server).state.members, id)
  const newcomer = newcomerOf(scenario.size)
  const act = (label: string, action: Edit, isPossible = true) => (
    <button class="button" disabled={!isPossible} onClick={() => edit(action)}>
      {label}
    </button>
  )
  return (
    <section class="cluster" aria-label="The cluster">
      <Ring moment={moment} chosen={id} choose={choose} edit={edit} />
      <div class="acts" role="group" aria-labelledby="chosen">
        <p id="chosen">
          <strong>
            Server {id} at {at} ms
          </strong>
          <small>Click a server or link.</small>
        </p>
        {act('Propose', propose(id), isUp)}
        {act(isUp ? 'Crash' : 'Restart', setRunning(id, !isUp))}
        {act(isAlone ? 'Reconnect' : 'Cut off', setLinks(id, peers, isAlone))}
        {act(isSlow ? 'Fast disk' : 'Slow disk', setSlow(id, !isSlow))}
        {act('Snapshot', addLetter('snapshot', id), isUp)}
        {act(isMember ? 'Remove' : 'Add', addLetter(isMember ? 'remove' : 'add', id), !!leader)}
        {!ids.includes(newcomer) && (
          <button class="link" disabled={!leader} onClick={() => edit(addLetter('add', newcomer))}>
            Add server {newcomer}
          </button>
        )}
      </div>
    </section>
  )
}
