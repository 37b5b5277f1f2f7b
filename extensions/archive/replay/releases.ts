// Nobody can await the end of a stream that was unsubscribed from, but the next replay needs its database.
const releases = new WeakMap<object, Promise<unknown>>()

export const releaseWith = (machine: object, closed: Promise<unknown>): void =>
  void releases.set(machine, closed)

export const whenReleased = async (machine: object): Promise<unknown> => releases.get(machine)
