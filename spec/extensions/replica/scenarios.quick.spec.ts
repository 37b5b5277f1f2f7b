import { describeScenarios } from './scenariosSweep.ts'

describeScenarios('quick')
