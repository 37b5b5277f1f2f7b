import { describeLinks } from './linksSweep.ts'

describeLinks('slow')
