using System.Globalization;
using MiniMilvus.Core;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Proxy.Ddl;

/// <summary>Identifies a prewarm request by its catalog record, so that any proxy can describe it.</summary>
internal readonly record struct PrewarmTaskId(CollectionId Collection, Timestamp At)
{
    public static PrewarmTaskId? TryParse(string text) => text.Split('-', 2) is [var collection, var at]
        && long.TryParse(collection, NumberStyles.None, CultureInfo.InvariantCulture, out var id)
        && ulong.TryParse(at, NumberStyles.None, CultureInfo.InvariantCulture, out var timestamp)
            ? new PrewarmTaskId(new CollectionId(id), new Timestamp(timestamp))
            : null;

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Collection.Value}-{At.Value}");
}
