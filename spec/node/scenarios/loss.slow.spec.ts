import { describeLoss } from './lossSweep.ts'

describeLoss('slow')
