using System.Globalization;
using System.Text.Json.Serialization;

namespace MiniMilvus.Core;

/// <summary>A virtual channel: one shard of one collection, carried by a pchannel. Name: <c>{pchannel}_{collection}v{shard}</c>.</summary>
[method: JsonConstructor]
public readonly record struct VChannel(string Name)
{
    public static VChannel Of(PChannel channel, CollectionId collection, int shard) =>
        new(string.Create(CultureInfo.InvariantCulture, $"{channel.Name}_{collection.Value}v{shard}"));

    /// <summary>The pchannel that carries this vchannel.</summary>
    public PChannel PChannel => new(Name.LastIndexOf('_') is var end and >= 0 ? Name[..end] : Name);

    /// <summary>The collection whose shard this is.</summary>
    [JsonIgnore]
    public CollectionId Collection
    {
        get
        {
            var tail = Name.AsSpan(Name.LastIndexOf('_') + 1);
            return new(long.Parse(tail[..tail.IndexOf('v')], CultureInfo.InvariantCulture));
        }
    }

    public override string ToString() => Name;

    /// <inheritdoc/>
    public override int GetHashCode() => PChannel.HashOf(Name);
}
