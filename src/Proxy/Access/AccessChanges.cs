using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Errors;

namespace MiniMilvus.Proxy.Access;

/// <summary>Users, roles and privileges, read fresh and changed one version at a time.</summary>
internal sealed class AccessChanges(Catalog catalog, AccessControl access, ITimestampOracle oracle)
{
    private const int TriesMax = 20;

    public async ValueTask<AccessRecord> ReadAsync(CancellationToken ct) => access.Of(await catalog.FreshAsync(ct));

    /// <param name="change">May be called again, when others were faster.</param>
    public async ValueTask<Status> ChangeAsync(Func<AccessRecord, AccessRecord> change, CancellationToken ct)
    {
        for (var tries = 1; ; tries++)
        {
            var read = await ReadAsync(ct);
            var changed = access.Root.ApplyTo(change(read)); // A restore may bring the public password.
            if (changed == read)
            {
                return StatusMapper.Success();
            }

            var stamped = AccessTimes.Stamp(read, changed, (await oracle.AllocateTimestampsAsync(1, ct)).First);
            try
            {
                await catalog.ExecuteAsync(new ChangeAccess(stamped with { Version = read.Version + 1 }), ct);
                return StatusMapper.Success();
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Conflict && tries < TriesMax)
            {
                // Others have changed it: once more, on what they have made.
            }
        }
    }
}
