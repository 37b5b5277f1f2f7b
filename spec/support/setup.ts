import fc from 'fast-check'
// This file runs before each spec, and what it imports once in each process.
import './equalBytes.ts'
import { recordProcessorTime } from './processorTime.ts'

// Property tests try the same values in every run, unless `SEED` asks for others.
fc.configureGlobal({ seed: Number(process.env['SEED'] ?? 1) })

const costs = process.env['COSTS']
if (costs !== undefined && process.platform === 'linux') recordProcessorTime(costs)
