import { createRequire } from 'node:module'

const load = createRequire(import.meta.url)

export const { version: VERSION } = load('rxraft/package.json') as { readonly version: string }
