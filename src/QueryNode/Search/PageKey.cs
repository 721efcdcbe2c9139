using System.Runtime.InteropServices;
using MiniMilvus.Core.Query;

namespace MiniMilvus.QueryNode.Search;

/// <summary>Identifies the pages of one search iterator: its user, its timestamp, and all parameters that select or score hits.</summary>
internal sealed class PageKey : IEquatable<PageKey>
{
    private readonly SearchOptions _options;
    private readonly byte[] _parameters;

    public PageKey(SearchRequest request, ReadView view)
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        writer.Write(request.Collection.Value);
        writer.Write(request.VectorField.Value);
        writer.Write((int)request.Metric);
        WriteValues(request.Partitions.AsSpan());
        WriteValues<byte>(request.Where.Encoded);
        WriteValues(request.Queries.Span);
        WriteValues(request.ByteQueries is [var query] ? query.Span : default);
        writer.Write(request.Channels.Length);
        foreach (var channel in request.Channels)
        {
            writer.Write(channel.Name);
            writer.Write(request.Point.Cut.At(channel, view.At).Value);
        }

        if (request.Statistics is { } statistics)
        {
            WriteValues(statistics.DocumentFrequencies.AsSpan());
            writer.Write(statistics.Documents);
            WriteValues([statistics.Length, statistics.Weights.K1, statistics.Weights.B]);
        }

        _options = request.Options with { After = null };
        _parameters = bytes.ToArray();

        void WriteValues<T>(ReadOnlySpan<T> values)
            where T : unmanaged
        {
            writer.Write(values.Length);
            writer.Write(MemoryMarshal.AsBytes(values));
        }
    }

    public long Bytes => _parameters.Length;

    public bool Equals(PageKey? other) => other is not null && _options == other._options && _parameters.SequenceEqual(other._parameters);

    public override bool Equals(object? obj) => Equals(obj as PageKey);

    public override int GetHashCode()
    {
        var hash = default(HashCode);
        hash.Add(_options);
        hash.AddBytes(_parameters);
        return hash.ToHashCode();
    }
}
