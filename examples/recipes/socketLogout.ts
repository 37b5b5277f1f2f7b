// Ends the sockets of a session with that session. See docs/guide/recipes.md#login-sessions-with-express-session.
import { setImmediate } from 'node:timers/promises'
import type { Request } from 'express'
import type { Server, Socket } from 'socket.io'
import type { SessionStore } from './sessionStore.ts'

/** Works on the connections of the engine, which carry the sockets of all namespaces. */
export function endSocketsAtLogout(io: Server, store: SessionStore): void {
  io.engine.on('connection', (connection: Socket['conn']) => {
    const { session } = connection.request as Partial<Request>
    if (!session || !store.isStored(session)) return
    const close = () => void connection.close()
    const watch = store.whenGone(session.id).subscribe({ next: close, error: close })
    connection.once('close', () => watch.unsubscribe())

    // This replica may not have heard of a logout yet, so each packet waits for a read.
    const isValid = () =>
      new Promise((resolve) => store.get(session.id, (_, data) => resolve(Boolean(data))))
    const emit = connection.emit.bind(connection)
    let queue = Promise.resolve(true)
    connection.emit = (name: string, ...values: unknown[]) => {
      if (name !== 'data' && name !== 'close') return emit(name, ...values)
      queue = Promise.all([queue, name === 'close' || isValid()]).then(async (checks) => {
        // socket.io needs a turn for each packet, or a close would overtake the last one.
        await setImmediate()
        const isAllowed = checks.every(Boolean)
        if (isAllowed || name === 'close') emit(name, ...values)
        else close()
        return isAllowed
      })
      return true
    }
  })
}
