using System.Text;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.S3;
using MiniMilvus.Woodpecker.LogStore;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.Tests;

/// <summary>docs/formats/log-records.md: what is written today is these bytes, and these bytes are read for ever.</summary>
public sealed class RecordFormatTests
{
    private const string Page = "docs/formats/log-records.md";
    private const string Log = """{"version":1,"epoch":3,"writerId":"node-1","truncatedSegment":2,"truncatedEntry":17,"deleted":false}""";
    private const string Later =
        """{"version":1,"epoch":0,"writerId":"node-1","truncatedSegment":5,"truncatedEntry":0,"deleted":false,"first":5}""";
    private const string Numbers = """{"version":1,"first":5}""";
    private const string Active = """{"version":1,"number":4,"state":"Active","lastEntry":-1,"epoch":3,"writerId":"node-1"}""";
    private const string Sealed =
        """{"version":1,"number":3,"state":"Sealed","lastEntry":99,"epoch":3"""
        + ""","writerId":"node-1","lockRevision":12,"sealedAs":"3-8f2c","isSwept":true}""";
    private const string Truncated =
        """{"version":1,"number":1,"state":"Truncated","lastEntry":99,"epoch":3"""
        + ""","writerId":"node-1","truncatedAt":"2026-01-02T03:04:05+00:00"}""";
    private const string InBurst =
        """{"version":1,"number":4,"state":"Active","lastEntry":-1,"epoch":3"""
        + ""","writerId":"node-1","budgetFullAt":"2026-01-02T03:04:05+00:00"}""";
    private const string Replicated =
        """{"version":2,"number":5,"state":"Active","lastEntry":-1,"epoch":3,"writerId":"node-1","replicas":"2/6f1c,a93e,d27b"}""";
    private const string StoreInMetadata =
        """{"version":1,"id":"6f1c","address":"10.0.0.7:19530","zone":"rack-2","epoch":12,"isFull":false,"isDraining":false}""";
    private const string StoreOnDisk = """{"version":1,"id":"6f1c","deployment":"1f0c","epoch":12}""";
    private const string Lock = """{"version":1,"epoch":3,"writerId":"node-1","taken":12,"segment":4,"entries":40,"blocks":2}""";
    private const string Reader = """{"version":1,"segment":4}""";
    private const string Store =
        """{"version":1,"store":"generic bucket \u0027a\u0027","condition":"If-None-Match: """
        + """*","conditionalPuts":"Honoured","readsAfterWrites":true,"evidence":"one of 8 racers won"}""";

    private static readonly LogRecord s_later = new(0, "node-1", 5, 0, false) { First = 5 };
    private static readonly LogSegmentRecord s_segment = new(4, LogSegmentState.Active, -1, 3, "node-1");
    private static readonly LogSegmentRecord s_sealed = new(
        3, LogSegmentState.Sealed, 99, 3, "node-1") { FencingToken = 12, SealedAs = "3-8f2c", IsSwept = true };
    private static readonly LogSegmentRecord s_truncated = new(
        1, LogSegmentState.Truncated, 99, 3, "node-1") { TruncatedAt = new DateTimeOffset(2026, 1, 2, 3, 4, 5, TimeSpan.Zero) };
    private static readonly LogSegmentRecord s_inBurst = s_segment with { BudgetFullAt = s_truncated.TruncatedAt };
    private static readonly StoreRecord s_logStore = new("6f1c", "10.0.0.7:19530", "rack-2", 12, IsFull: false, IsDraining: false);
    private static readonly StoreCapabilities s_store = new(
        "generic bucket 'a'", "If-None-Match: *", ConditionalPuts.Honoured, true, "one of 8 racers won");

    private static readonly (string Golden, object Record, Func<byte[]> Write, Func<byte[], object> Read)[] s_records =
    [
        (Log, new LogRecord(3, "node-1", 2, 17, false), () => RecordJson.Write(
            new LogRecord(3, "node-1", 2, 17, false)), b => RecordJson.ReadLog("k", b)),
        (Later, s_later, () => RecordJson.Write(s_later), b => RecordJson.ReadLog("k", b)),
        (Numbers, new SegmentNumberRecord(5), () => SegmentNumberJson.Write(new SegmentNumberRecord(5)), b => SegmentNumberJson.Read("k",
            b)),
        (Active, s_segment, () => RecordJson.Write(s_segment), b => RecordJson.ReadSegment("k", b)),
        (Sealed, s_sealed, () => RecordJson.Write(s_sealed), b => RecordJson.ReadSegment("k", b)),
        (Truncated, s_truncated, () => RecordJson.Write(s_truncated), b => RecordJson.ReadSegment("k", b)),
        (InBurst, s_inBurst, () => RecordJson.Write(s_inBurst), b => RecordJson.ReadSegment("k", b)),
        (Lock, new LogLockRecord(3, "node-1", 12, 4, 40, 2), () => LockJson.Write(
            new LogLockRecord(3, "node-1", 12, 4, 40, 2)), b => LockJson.Read("k", b)),
        (Reader, new LogReaderRecord(4), () => ReaderJson.Write(new LogReaderRecord(4)), b => ReaderJson.Read("k", b)),
        (StoreInMetadata, s_logStore, () => StoreJson.Write(s_logStore), b => StoreJson.ReadStore("k", b)),
        (StoreOnDisk, new StoreFile("6f1c", "1f0c", 12), () => StoreJson.Write(new StoreFile("6f1c", "1f0c", 12)), b => StoreJson.ReadFile(
            "k", b)),
        (Store, s_store, () => s_store.Encode(), b => StoreCapabilities.Decode(b)),
    ];

    public static TheoryData<int> Records => [.. Enumerable.Range(0, s_records.Length)];

    [Theory]
    [MemberData(nameof(Records))]
    public void Record_matches_the_format_page_and_is_read_back(int index)
    {
        var (golden, record, write, read) = s_records[index];
        Assert.Equal(golden, Encoding.UTF8.GetString(write()));
        Assert.Equal(record, read(Encoding.UTF8.GetBytes(golden)));
        Assert.Contains(golden, PageText(), StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Records))]
    public void Record_without_a_version_is_read_and_a_newer_version_is_refused(int index)
    {
        var (golden, record, _, read) = s_records[index];
        Assert.Equal(record, read(Encoding.UTF8.GetBytes(golden.Replace("\"version\":1,", "", StringComparison.Ordinal))));
        var e = Assert.Throws<MiniMilvusException>(
            () => read(Encoding.UTF8.GetBytes(golden.Replace("\"version\":1,", "\"version\":9,", StringComparison.Ordinal))));
        Assert.Equal(ErrorKind.Corrupted, e.Kind);
        Assert.Matches("expected a record of version 1 to [12], found version 9", e.Message);
    }

    /// <summary>Nothing is filled in: a guessed store would answer for entries that it never had.</summary>
    [Fact]
    public void A_segment_at_log_stores_names_them_or_is_refused()
    {
        var record = new LogSegmentRecord(
            5, LogSegmentState.Active, -1, 3, "node-1") { Version = RecordJson.VersionWithReplicas, Replicas = "2/6f1c,a93e,d27b" };
        Assert.Equal(Replicated, Encoding.UTF8.GetString(RecordJson.Write(record)));
        Assert.Equal(record, RecordJson.ReadSegment("k", Encoding.UTF8.GetBytes(Replicated)));
        Assert.Contains(Replicated, PageText(), StringComparison.Ordinal);
        foreach (var without in new[]
        {
            Active.Replace(":1,", ":2,", StringComparison.Ordinal), Replicated.Replace(":2,", ":1,", StringComparison.Ordinal)
        })
        {
            Assert.Equal(ErrorKind.Corrupted,
                Assert.Throws<MiniMilvusException>(() => RecordJson.ReadSegment("k", Encoding.UTF8.GetBytes(without))).Kind);
        }
    }

    [Fact]
    public void Hex_example_of_the_format_page_is_a_valid_record()
    {
        var dump = string.Join(
            '\n', Encoding.UTF8.GetBytes(Log).Chunk(16).Select((line, i) => $"{i * 16:x4}  {Convert.ToHexStringLower(line)}"));
        Assert.Contains(dump, PageText(), StringComparison.Ordinal);
    }

    [Fact]
    public void Metadata_keys_match_the_format_page()
    {
        string[] keys = [LogKeys.Log("by-dev_0"), LogKeys.Segment("by-dev_0", 4), LogKeys.Lock("by-dev_0"),
            LogKeys.Reader("by-dev_0", "node-2"), LogKeys.Numbers, ObjectFences.Key];
        Assert.Equal(
            ["woodpecker/logs/by-dev_0", "woodpecker/logs/by-dev_0/segments/00000004", "woodpecker/logs/by-dev_0/lock",
                "woodpecker/readers/by-dev_0/node-2", "woodpecker/numbers", "woodpecker/store"], keys);
        Assert.All(keys, key => Assert.Contains($"`{key}`", PageText(), StringComparison.Ordinal));
    }

    private static string PageText()
    {
        var folder = new DirectoryInfo(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(folder!.FullName, "MiniMilvus.sln")))
        {
            folder = folder.Parent;
        }

        return File.ReadAllText(Path.Combine(folder.FullName, Page)).ReplaceLineEndings("\n");
    }
}
