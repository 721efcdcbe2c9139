using System.Buffers.Binary;
using System.Text;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Proxy.Search;

/// <summary>
/// What a search iterator's client brings back: at which timestamp the first page ran, and behind which row the last one ended. So no
/// proxy has to remember anything. Base64url
/// of a version, the timestamp, and for the place, if there is one, its score and key.
/// </summary>
/// <param name="After">Null = no row was found yet.</param>
internal sealed record IteratorToken(Timestamp At, SearchPlace? After)
{
    private const byte Version = 1, SummedVersion = 2;
    private const int Head = 1 + sizeof(ulong), Place = Head + sizeof(float) + 1;
    private const byte NoKey = 0, NumberKey = 1, TextKey = 2;

    /// <summary>Whether BM25 scores use the statistics of all shards. Earlier releases would not, so they reject such a token.</summary>
    public bool SumsStatistics { get; init; }

    public string Encode()
    {
        var text = Encoding.UTF8.GetBytes(After?.Key?.Text ?? "");
        var bytes = new byte[After is null ? Head : Place + sizeof(long) + text.Length];
        bytes[0] = SumsStatistics ? SummedVersion : Version;
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(1), At.Value);
        if (After is { } after)
        {
            BinaryPrimitives.WriteSingleLittleEndian(bytes.AsSpan(Head), after.Score);
            bytes[Place - 1] = after.Key is null ? NoKey : after.Key.Value.Text is null ? NumberKey : TextKey;
            BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(Place), after.Key?.Number ?? 0);
            text.CopyTo(bytes.AsSpan(Place + sizeof(long)));
        }

        return System.Buffers.Text.Base64Url.EncodeToString(bytes);
    }

    public static IteratorToken Decode(string token)
    {
        byte[] bytes;
        try
        {
            bytes = System.Buffers.Text.Base64Url.DecodeFromChars(token);
        }
        catch (FormatException)
        {
            throw Invalid(token);
        }

        if (bytes.Length < Head || bytes[0] is not (Version or SummedVersion)
            || (bytes.Length > Head && bytes.Length < Place + sizeof(long)))
        {
            throw Invalid(token);
        }

        var at = new Timestamp(BinaryPrimitives.ReadUInt64LittleEndian(bytes.AsSpan(1)));
        var head = new IteratorToken(at, null) { SumsStatistics = bytes[0] == SummedVersion };
        if (bytes.Length == Head)
        {
            return head;
        }

        PrimaryKey? key = bytes[Place - 1] switch
        {
            NoKey => null,
            NumberKey => new PrimaryKey(BinaryPrimitives.ReadInt64LittleEndian(bytes.AsSpan(Place))),
            TextKey => new PrimaryKey(Encoding.UTF8.GetString(bytes.AsSpan(Place + sizeof(long)))),
            _ => throw Invalid(token),
        };
        return head with { After = new SearchPlace(BinaryPrimitives.ReadSingleLittleEndian(bytes.AsSpan(Head)), key) };
    }

    private static MiniMilvusException Invalid(string token) =>
        MiniMilvusException.Invalid($"invalid token format: search_iter_id: expected the token of an earlier page, found '{token}'");
}
