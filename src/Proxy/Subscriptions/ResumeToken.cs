using System.Buffers.Binary;
using System.Buffers.Text;
using System.Collections.Immutable;
using System.Text;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Checksums;

namespace MiniMilvus.Proxy.Subscriptions;

/// <summary>An import whose rows the stream has passed in the log, but not delivered.</summary>
/// <param name="Part">One of its parts.</param>
/// <param name="Positions">Where to read its rows again. Empty if they were truncated before the stream started.</param>
internal sealed record PendingImport(PartitionId Part, ImmutableArray<LogPosition> Positions);

/// <summary>Where to read the inserts above a tick again.</summary>
internal sealed record InsertMark(Timestamp After, ImmutableArray<LogPosition> Positions);

/// <summary>The whole state of a stream after one event, so any proxy can continue it (C2). See docs/formats/subscription.md.</summary>
/// <param name="CreatedAt">Of the collection. Collections of different deployments can have the same id.</param>
/// <param name="Tick">Every commit up to this tick has been delivered.</param>
/// <param name="Positions">Where to read each of <see cref="ChannelsOf"/> to find the later commits.</param>
internal sealed record ResumeToken(CollectionId Collection, Timestamp CreatedAt, Timestamp Tick, ImmutableArray<LogPosition> Positions)
{
    public const string Prefix = "mm1";

    /// <summary>Counts the events, which orders tokens with the same tick.</summary>
    public long Sequence { get; init; }

    /// <summary>How many messages of the commit at the next tick have been delivered, the last possibly in part.</summary>
    public int MessagesDone { get; init; }

    /// <summary>Catalog changes up to this timestamp have been delivered.</summary>
    public Timestamp CatalogTick { get; init; }

    /// <summary>Of the last schema that was delivered; 0 if none was.</summary>
    public int FieldCount { get; init; }

    public bool IsInSnapshot { get; init; }

    /// <summary>The partition or imported part whose rows are being delivered.</summary>
    public PartitionId ScanPartition { get; init; }

    /// <summary>The last key of those rows.</summary>
    public PrimaryKey? ScanKey { get; init; }

    /// <summary>The delivered rows of an unfinished message or import, or in a scan, of the key after <see cref="ScanKey"/>.</summary>
    public long RowsDone { get; init; }

    /// <summary>No row was written between this tick and <see cref="Tick"/>.</summary>
    public Timestamp LastInsert { get; init; } = Tick;

    /// <summary>With <see cref="Revision"/>, the state of the metadata when the token was issued; 0 if unknown.</summary>
    public long Timeline { get; init; }

    public long Revision { get; init; }

    /// <summary>Default in a version 1 token.</summary>
    public ImmutableArray<PendingImport> Imports { get; init; }

    /// <summary>Oldest first. They cover the delivered inserts that a later delete by expression may have overlapped.</summary>
    public ImmutableArray<InsertMark> Marks { get; init; } = [];

    /// <summary>The stream needs each log from here (C5).</summary>
    public IEnumerable<LogPosition> HeldPositions => Imports.IsDefault ? Positions
        : Positions.Select((own, i) => EarlierPositions.Select(earlier => earlier[i]).Append(own).Min());

    private IEnumerable<ImmutableArray<LogPosition>> EarlierPositions =>
        Imports.Select(import => import.Positions).Concat(Marks.Select(mark => mark.Positions)).Where(positions => !positions.IsEmpty);

    /// <summary>The timestamp at which the stream is reading from the query nodes, if it is.</summary>
    public Timestamp? ScannedAt => IsInSnapshot || ScanPartition != default ? Tick : null;

    public static ImmutableArray<PChannel> ChannelsOf(CollectionRecord collection) =>
        [.. collection.Channels.Select(shard => shard.PChannel).Distinct()];

    public static MiniMilvusException TooOld(string reason) => CannotContinue($"subscription position is too old: {reason}");

    /// <summary>The consumer receives it with the flag <c>too_old</c>.</summary>
    public static MiniMilvusException CannotContinue(string reason) =>
        MiniMilvusException.Invalid(ErrorReason.Truncated, $"{reason}; start again from a snapshot");

    public bool IsAfter(ResumeToken other) => Tick != other.Tick ? Tick > other.Tick : Sequence > other.Sequence;

    /// <summary>Records an insert at <see cref="Positions"/>. Marks are at least one window apart, so there are few of them.</summary>
    /// <param name="window">The longest time from the evaluation of a delete to its commit.</param>
    public ResumeToken WithInsert(Timestamp at, TimeSpan window) => this with
    {
        LastInsert = at,
        Marks = Marks is [.., var last] && last.After > LastInsert.Minus(window) ? Marks : Marks.Add(new(LastInsert, Positions)),
    };

    /// <summary>Advances to a later tick, and drops each mark whose inserts have all left the window.</summary>
    public ResumeToken MovedTo(Timestamp tick, TimeSpan window)
    {
        var marks = Marks;
        while (!marks.IsEmpty && (marks is [_, var next, ..] ? next.After : LastInsert) <= tick.Minus(window))
        {
            marks = marks.RemoveAt(0);
        }

        return this with { Tick = tick, MessagesDone = 0, Marks = marks };
    }

    public string Encode()
    {
        const int numberBytesMax = 10, stackBytes = 512;
        var text = ScanKey?.Text ?? "";
        var textBytes = Encoding.UTF8.GetByteCount(text);
        var numbers = 17 + ((2 + (2 * Positions.Length)) * (Imports.IsDefault ? 1 : 1 + Imports.Length + Marks.Length));
        var bytesMax = (numbers * numberBytesMax) + textBytes + sizeof(uint);
        var bytes = bytesMax <= stackBytes ? stackalloc byte[stackBytes] : new byte[bytesMax]; // Every event has a token.
        var length = WriteNumbers(
            bytes, Collection.Value, (long)CreatedAt.Value, (long)Tick.Value, Sequence, MessagesDone, (long)CatalogTick.Value, FieldCount,
            IsInSnapshot ? 1 : 0, ScanPartition.Value);
        length += WritePositions(bytes[length..], Positions);
        length += WriteNumbers(bytes[length..], ScanKey is not { } key ? 0 : key.Text is null ? 1 : 2, ScanKey?.Number ?? 0, textBytes);
        length += Encoding.UTF8.GetBytes(text, bytes[length..]);
        if (!Imports.IsDefault)
        {
            length += WriteNumbers(bytes[length..], Timeline, Revision, RowsDone, (long)LastInsert.Value, Imports.Length);
            foreach (var import in Imports)
            {
                length += WriteNumbers(bytes[length..], import.Part.Value);
                length += WritePositions(bytes[length..], import.Positions);
            }

            length += Marks.IsEmpty ? 0 : WriteNumbers(bytes[length..], Marks.Length);
            foreach (var mark in Marks)
            {
                length += WriteNumbers(bytes[length..], (long)mark.After.Value);
                length += WritePositions(bytes[length..], mark.Positions);
            }
        }

        BinaryPrimitives.WriteUInt32LittleEndian(bytes[length..], Checksum(bytes[..length]));
        return Prefix + Base64Url.EncodeToString(bytes[..(length + sizeof(uint))]);
    }

    /// <exception cref="MiniMilvusException">Invalid: the text is not a token of this collection.</exception>
    public static ResumeToken Decode(string text, CollectionRecord collection)
    {
        var token = TryDecode(text)
            ?? throw MiniMilvusException.Invalid($"token: expected the unchanged token of an event, found {Excerpt.Of(text)}");
        return token.Collection == collection.Id && token.CreatedAt == collection.CreatedAt
            && token.Positions.Length == ChannelsOf(collection).Length
            ? token
            : throw MiniMilvusException.Invalid(
                $"token: expected one of collection '{collection.Name}', found one of another collection or deployment");
    }

    /// <summary>A version 1 reader ignores the later fields. The inverted checksum makes it reject a token that it would misread.</summary>
    private uint Checksum(ReadOnlySpan<byte> bytes) => RowsDone > 0 ? ~Crc32C.Of(bytes) : Crc32C.Of(bytes);

    private static int WritePositions(Span<byte> bytes, ImmutableArray<LogPosition> positions)
    {
        var length = WriteNumbers(bytes, positions.Length);
        foreach (var position in positions)
        {
            length += WriteNumbers(bytes[length..], position.Segment, position.Entry);
        }

        return length;
    }

    /// <summary>Seven bits per byte, as <see cref="BinaryReader.Read7BitEncodedInt64"/> reads them. Returns the byte count.</summary>
    private static int WriteNumbers(Span<byte> bytes, params ReadOnlySpan<long> numbers)
    {
        var length = 0;
        foreach (var number in numbers)
        {
            var rest = unchecked((ulong)number);
            for (; rest > 0x7F; rest >>= 7)
            {
                bytes[length++] = (byte)((rest & 0x7F) | 0x80);
            }

            bytes[length++] = (byte)rest;
        }

        return length;
    }

    internal static ResumeToken? TryDecode(string text)
    {
        try
        {
            var bytes = text.StartsWith(Prefix, StringComparison.Ordinal) ? Base64Url.DecodeFromChars(text.AsSpan(Prefix.Length)) : [];
            var length = bytes.Length - sizeof(uint);
            if (length < 0)
            {
                return null;
            }

            using var reader = new BinaryReader(new MemoryStream(bytes, 0, length));
            var token = new ResumeToken(new(Next()), new((ulong)Next()), new((ulong)Next()), [])
            {
                Sequence = Next(),
                MessagesDone = checked((int)Next()),
                CatalogTick = new((ulong)Next()),
                FieldCount = checked((int)Next()),
                IsInSnapshot = Next() == 1,
                ScanPartition = new(Next()),
                Positions = NextPositions(),
            };
            var (kind, number, name) = (Next(), reader.Read7BitEncodedInt64(), reader.ReadString());
            token = token with { ScanKey = kind == 0 ? null : new PrimaryKey(number, kind == 1 ? null : name) };
            if (reader.BaseStream.Position < length)
            {
                token = token with
                {
                    Timeline = Next(),
                    Revision = Next(),
                    RowsDone = Next(),
                    LastInsert = new((ulong)Next()),
                    Imports = NextList(() => new PendingImport(new(Next()), NextPositions())),
                    Marks = reader.BaseStream.Position < length ? NextList(() => new InsertMark(new((ulong)Next()), NextPositions())) : [],
                };
            }

            return token.Checksum(bytes.AsSpan(0, length)) == BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(length))
                && (token.Imports.IsDefault || token.EarlierPositions.All(earlier => earlier.Length == token.Positions.Length))
                ? token
                : null;

            ImmutableArray<LogPosition> NextPositions() => NextList(() => new LogPosition(Next(), Next()));

            ImmutableArray<T> NextList<T>(Func<T> read) => [.. Enumerable.Range(0, (int)Math.Min(Next(), length)).Select(_ => read())];

            long Next() => reader.Read7BitEncodedInt64() is >= 0 and var value ? value : throw new FormatException("negative number");
        }
        catch (Exception e) when (e is FormatException or IOException or OverflowException)
        {
            return null;
        }
    }
}
