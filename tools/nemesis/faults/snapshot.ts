import { sendTo } from '../changeMembers.ts'
import type { Fault } from './fault.ts'

/** Requests snapshots in addition to the automatic ones. Effects: completed snapshots. */
export const snapshot: Fault = async ({ victims }) => {
  const request = { method: 'POST', path: '/snapshot' } as const
  const answers = await Promise.all(victims.map((server) => sendTo(server, request)))
  return () => answers.filter((status) => status === 200).length
}
