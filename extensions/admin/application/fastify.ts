import type { IncomingMessage, ServerResponse } from 'node:http'

interface Reply {
  readonly raw: ServerResponse
  hijack(): unknown
}

/** The part of Fastify 4 and 5 that the plugin uses. */
interface Fastify {
  readonly prefix: string
  removeAllContentTypeParsers(): void
  addContentTypeParser(type: string, parse: () => Promise<void>): void
  all(
    path: string,
    handler: (request: { readonly raw: IncomingMessage }, reply: Reply) => void,
  ): void
}

/** Takes the requests below the plugin's prefix, after the application's hooks, with their bodies unread. */
export const fastifyPlugin =
  (serve: (request: IncomingMessage, response: ServerResponse, url: string) => void) =>
  (instance: object): Promise<void> => {
    const fastify = instance as Fastify
    // A prefix may have parameters, so count its segments.
    const prefix = new RegExp(`^(/+[^/?]+){${fastify.prefix.split('/').filter(Boolean).length}}`)
    fastify.removeAllContentTypeParsers()
    fastify.addContentTypeParser('*', () => Promise.resolve())
    for (const path of ['/', '/*']) {
      fastify.all(path, ({ raw }, reply) => {
        reply.hijack()
        serve(raw, reply.raw, raw.url!.replace(prefix, ''))
      })
    }
    return Promise.resolve()
  }
