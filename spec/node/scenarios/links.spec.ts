import { describeLinks } from './linksSweep.ts'

describeLinks('quick')
