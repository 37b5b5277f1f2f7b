// JavaScript, because a worker thread loads this module without a compiler.

const validate = ({ euros }) =>
  typeof euros === 'string'
    ? { value: { cents: Number(euros) * 100 } }
    : { issues: [{ path: ['euros'], message: 'expected a text' }] }

export const migrations = ['create table sale (cents)', 'create table refund (cents)']

export const commands = {
  sell: (db, { cents }) => db.run('insert into sale values (?)', cents).changes,
  refund: {
    since: 2,
    schema: { '~standard': { validate } },
    apply: (db, { cents }) => db.get('insert into refund values (?) returning cents', cents).cents,
  },
}

export const queries = { sold: (db) => db.get('select sum(cents) as cents from sale').cents }
