import { optionCheck } from '../../lib/options/optionCheck.ts'

export const checkNames = optionCheck({
  chaos: 'ids duration kinds every longest aim drift volleys blackouts early',
  simulate: `nodes seed duration faults workload administration spares witnesses earlier durable
    application subscribers trace checkers configure`,
  workload: 'clients think keys streams',
  administration: 'changes transfers',
})
