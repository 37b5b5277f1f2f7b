import { connectTo } from '../../rig/jobs/connect.ts'
import { runProgram } from './program.ts'

const [address, path] = process.argv.slice(2) as [string, string]
runProgram(connectTo(address).shop, path)
