import { defineConfig } from 'vitest/config'

/**
 * Specs for mutation testing: those that state what they expect. Random schedules are left out. They take
 * long, and a defect that only they find deserves a test of its own.
 */
export default defineConfig({
  test: {
    // Loading a module takes longer than the tests of a mutant.
    isolate: false,
    include: ['spec/lib/protocol/**/*.spec.ts'],
    testTimeout: 20_000,
  },
})
