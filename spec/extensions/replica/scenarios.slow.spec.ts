import { describeScenarios } from './scenariosSweep.ts'

describeScenarios('slow')
