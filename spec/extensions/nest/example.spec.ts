import { it, vi } from 'vitest'

// The example's test runs under Jest too, so it takes `it` from the globals.
vi.stubGlobal('it', it)
await import('../../../examples/nest/app.test.ts')
vi.unstubAllGlobals()
