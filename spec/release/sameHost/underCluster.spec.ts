import { describe } from 'vitest'
import { nodeCluster } from './supervisors.ts'
import { testUnder } from './underSupervisor.ts'

describe('under node:cluster', () => testUnder(nodeCluster))
