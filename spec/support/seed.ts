import fc from 'fast-check'

// Property tests try the same values in every run, unless `SEED` asks for others.
fc.configureGlobal({ seed: Number(process.env['SEED'] ?? 1) })
