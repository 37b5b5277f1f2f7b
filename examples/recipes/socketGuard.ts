// Keeps a visitor's input from ending a server of socket.io. See docs/guide/recipes.md#broadcasts-and-pubsub-with-socketio.
import type { EventEmitter } from 'node:events'
import type { Duplex } from 'node:stream'
import type { Namespace, Server } from 'socket.io'

type Listener = (...values: unknown[]) => unknown

/** Gives what a listener throws or rejects with to `onError`, in every namespace and socket. */
export function guardSockets(
  io: Server,
  onError = (error: unknown) => console.error('a listener of socket.io failed:', error),
): void {
  function guard(emitter: EventEmitter): void {
    const on = emitter.on.bind(emitter)
    emitter.on = emitter.addListener = (name, listener: Listener) => {
      const guarded = async (...values: unknown[]) => await listener.apply(emitter, values)
      const safe = (...values: unknown[]) => void guarded(...values).catch(onError)
      // `off` finds a wrapped listener by this field.
      return on(name, Object.assign(safe, { listener }))
    }
    // A dynamic namespace begins with the listeners of its parent.
    for (const name of emitter.eventNames()) {
      const listeners = emitter.rawListeners(name) as Listener[]
      emitter.removeAllListeners(name)
      for (const listener of listeners) emitter.on(name, listener)
    }
  }
  function guardNamespace(nsp: Namespace): void {
    guard(nsp as EventEmitter)
    nsp.use((socket, next) => {
      guard(socket as EventEmitter)
      next()
    })
  }
  io._nsps.forEach(guardNamespace)
  io.on('new_namespace', guardNamespace)
  io.httpServer.on('upgrade', (_, socket: Duplex) => {
    // Nothing else listens while a middleware of the engine waits, so a reset would end the process.
    socket.on('error', () => undefined)
    // At a wrong path, socket.io closes only its own half of the connection.
    socket.on('finish', () => socket.listenerCount('data') === 0 && socket.destroy())
  })
}
