import type { Health } from '../../overview/view.ts'
import { Capsule } from '../Capsule.tsx'
import { isPhone } from './scale.ts'
import { Words } from '../Words.tsx'

/** The headline, its cause, and the voters. */
export function Band({ health: { level, headline, detail, quorum } }: { readonly health: Health }) {
  return (
    <div class="band" data-level={level}>
      <div class="content">
        <div>
          <h1>
            {headline.split(/(?<=\. )/).map((sentence) => (
              <span>{sentence}</span>
            ))}
          </h1>
          <p>
            <Words of={detail} />
          </p>
        </div>
        {quorum.needed.length > 0 && (
          <figure>
            <Capsule quorum={quorum} size={isPhone() ? 40 : 50} />
            <figcaption class="second">{quorum.caption}</figcaption>
          </figure>
        )}
      </div>
    </div>
  )
}
