import { credential, uploadDebuginfo } from '../commands';
import { identity, tenant } from '../state/session';
import { CopyButton } from './frame-actions';

/** The command that uploads the debug information of `binary`. An upload goes to one tenant, so `a|b` gets two. */
export function UploadCommand({ binary }: { binary: string }) {
  return (
    <>
      {[...new Set(tenant.value.split('|'))].map((one) => {
        const command = uploadDebuginfo(binary, one);
        return (
          <div class="command" key={one}>
            <pre>{command}</pre>
            <CopyButton text={command} title="Copy command" />
          </div>
        );
      })}
      {identity.value.authEnabled && (
        <p class="quiet">
          It needs a credential with the role uploader or writer: set {credential()?.flamectl ?? 'FLAMESTORE_TOKEN'}.
        </p>
      )}
    </>
  );
}
