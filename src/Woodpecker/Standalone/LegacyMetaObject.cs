using System.Buffers;
using System.Buffers.Binary;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Woodpecker.Standalone;

/// <summary>
/// The object in which release 0.4 kept a log's metadata, as a snapshot of generation 0. That release rejects any other generation, so
/// rewriting it as generation 1 fences its writers and fixes the state with which the journal begins.
/// </summary>
internal sealed class LegacyMetaObject(IObjectStore objects, string log)
{
    private const long Retired = 1;
    private readonly string _key = $"log-meta/{log}";

    public async ValueTask<MetaState> ReadAsync(CancellationToken ct) => (await LoadAsync(ct)).State;

    public async Task RetireAsync(CancellationToken ct)
    {
        while (await LoadAsync(ct) is (var state, var unchanged, IsRetired: false))
        {
            try
            {
                await objects.PutAsync(_key, new ReadOnlySequence<byte>(MetaSnapshotFormat.Encode(Retired, state)), unchanged, ct);
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Conflict)
            {
                // Another process has changed or retired it, or the reply to an earlier attempt was lost.
            }
        }
    }

    private async Task<(MetaState State, PutCondition Unchanged, bool IsRetired)> LoadAsync(CancellationToken ct)
    {
        if (await objects.HeadAsync(_key, ct) is not { ETag: var etag })
        {
            return (new MetaState(), PutCondition.Absent, false);
        }

        var bytes = await objects.GetAsync(_key, ct);
        var isRetired = bytes.Length >= 16 && BinaryPrimitives.ReadInt64LittleEndian(bytes.Span[8..]) == Retired;
        var state = MetaSnapshotFormat.Decode(isRetired ? Retired : 0, bytes.Span, $"metadata object '{_key}'");
        return (state, new PutCondition.IfMatch(etag), isRetired);
    }
}
