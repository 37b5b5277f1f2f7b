import { describeProposals } from './proposalsSweep.ts'

describeProposals('slow')
