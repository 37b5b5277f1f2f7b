import { describeLoss } from './lossSweep.ts'

describeLoss('quick')
