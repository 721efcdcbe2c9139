using System.ComponentModel.DataAnnotations;
using System.Globalization;
using System.Reflection;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Host.Cli;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.Host.Tests;

/// <summary>Every setting that can be wrong stops the start with its key, the value and what was expected.</summary>
public sealed class SettingBoundsTests
{
    /// <summary>Each key with each kind of value that it must refuse. Texts and lists of texts take anything.</summary>
    public static TheoryData<string, string, string> BadValues
    {
        get
        {
            var data = new TheoryData<string, string, string>();
            foreach (var (key, property) in Settings.Keys)
            {
                foreach (var (value, expected) in Bad(key, property))
                {
                    data.Add(key, value, expected);
                }
            }

            return data;
        }
    }

    [Theory]
    [MemberData(nameof(BadValues))]
    public void A_bad_value_stops_the_start_with_key_value_and_bounds(string key, string value, string expected)
    {
        var e = Assert.Throws<MiniMilvusException>(() => Load((key, value)));
        Assert.Equal(ErrorKind.Invalid, e.Kind);
        Assert.Equal($"setting {key} (command line): expected {expected}, found '{value}'", e.Message);
    }

    [Theory]
    [InlineData("QueryNode:LoadConcurrency", "0")] // Reads would miss all flushed rows (Q6).
    [InlineData("QueryNode:QueriesPerJob", "0")]
    [InlineData("StreamingNode:GroupMessagesMax", "0")]
    [InlineData("Proxy:ReadTimeout", "365d")]
    public void Value_that_would_break_requests_is_rejected_at_startup(string key, string value) =>
        Assert.StartsWith($"setting {key} (command line): expected", Assert.Throws<MiniMilvusException>(() => Load((key, value))).Message);

    [Theory]
    [InlineData("60")]
    [InlineData("24:00:00")]
    [InlineData("00:00:90")]
    public void A_time_that_would_be_taken_for_days_is_refused(string value)
    {
        var e = Assert.Throws<MiniMilvusException>(() => Load(("Proxy:ReadTimeout", value)));
        Assert.EndsWith($"expected a duration such as 30s, or [days.]hours:minutes:seconds, found '{value}'", e.Message);
    }

    [Fact]
    public void Every_number_and_every_time_of_the_log_has_bounds_of_its_own()
    {
        var log = Settings.Keys.Where(k => k.Key.StartsWith("Woodpecker:", StringComparison.Ordinal)).ToList();
        Assert.True(log.Count >= 45, $"expected the settings of the log, found {log.Count}");
        var numbers = log.Where(k => k.Value.PropertyType != typeof(bool) && !k.Value.PropertyType.IsEnum
            && k.Value.PropertyType != typeof(IReadOnlyList<string>));
        Assert.Equal([], numbers.Where(k => k.Value.GetCustomAttribute<RangeAttribute>() is null).Select(k => k.Key));
    }

    [Fact]
    public void The_defaults_are_within_the_bounds_and_contradict_nothing() =>
        Assert.All(Settings.Of([], "test").Effective, s => Assert.Equal("default", s.Source));

    [Theory]
    [InlineData("Woodpecker:PreallocateBytesFirst", "2000000", "Woodpecker:PreallocateBytesMax", "1000000",
        "at most the 1000000 of PreallocateBytesMax")]
    [InlineData("Woodpecker:EntryBytesMax", "67108864", "Woodpecker:UnackedBytesMax", "4194304", "at most the 4194304 of UnackedBytesMax")]
    [InlineData("Woodpecker:ForeignPollInterval", "00:00:02", "Woodpecker:ForeignPollIntervalMax", "00:00:01",
        "at most the 00:00:01 of ForeignPollIntervalMax")]
    [InlineData("Proxy:MessageBytesMax", "4194304", "Woodpecker:EntryBytesMax", "1048576",
        "at most the 1048576 of Woodpecker:EntryBytesMax")]
    [InlineData("DataNode:BufferBytesMax", "100000000", "StreamingNode:SegmentBytesMax", "300000000",
        "at least the 300000000 of StreamingNode:SegmentBytesMax")]
    public void Settings_that_contradict_each_other_stop_the_start(string key, string value, string other, string bound, string expected)
    {
        var e = Assert.Throws<MiniMilvusException>(() => Load((key, value), (other, bound)));
        Assert.Equal((ErrorKind.Invalid, $"setting {key} (command line): expected {expected}, found '{value}'"), (e.Kind, e.Message));
        Load((key, bound), (other, bound));
    }

    /// <summary>A number is taken for a value of any list; no processor has the instructions of this one.</summary>
    [Fact]
    public void Instructions_that_the_processor_lacks_stop_the_start()
    {
        var e = Assert.Throws<MiniMilvusException>(() => Load(("Common:SimdType", "99")));
        var expected = $"one that this processor supports: {string.Join(", ", InstructionSets.Available)}";
        Assert.Equal(ErrorKind.Invalid, e.Kind);
        Assert.Equal($"setting Common:SimdType (command line): expected {expected}, found '99'", e.Message);
        Assert.Equal(InstructionSet.Scalar, Load(("common:simdtype", "scalar")).Options.SimdType);
    }

    private static Settings Load(params (string Key, string Value)[] given) =>
        Settings.Load(given.ToDictionary(g => g.Key, g => (string?)g.Value), null);

    private static IEnumerable<(string Value, string Expected)> Bad(string key, PropertyInfo property)
    {
        var type = Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType;
        if (type.IsEnum)
        {
            yield return ("astronaut", $"one of {string.Join(", ", Enum.GetNames(type))}");
        }
        else if (type == typeof(bool))
        {
            yield return ("perhaps", "true or false");
        }
        else if (type.IsValueType)
        {
            var expected = type == typeof(TimeSpan) ? "a duration such as 30s, or [days.]hours:minutes:seconds"
                : property.Name.Contains("Bytes", StringComparison.Ordinal)
                    ? $"a whole number of bytes or a size such as 64MiB{(type == typeof(int) ? ", below 2GiB" : "")}"
                : type == typeof(int) || type == typeof(long) ? "a whole number"
                : "a number";
            yield return ("many", expected);
            var range = property.GetCustomAttribute<RangeAttribute>();
            var bounds = range is TimeRangeAttribute time ? $"{time.Shortest} to {time.Longest}"
                : range is not null ? string.Create(CultureInfo.InvariantCulture, $"{range.Minimum} to {range.Maximum}")
                : key.EndsWith("Port", StringComparison.Ordinal) ? "0 to 65535"
                : "zero or more";
            yield return (type == typeof(TimeSpan) ? "-00:00:01" : "-1", bounds);
            if (range is TimeRangeAttribute { Longest: var most })
            {
                yield return ((most + TimeSpan.FromMilliseconds(1)).ToString(), bounds);
            }
            else if (range is { Maximum: not int.MaxValue })
            {
                var above = Convert.ToInt64(range.Maximum, CultureInfo.InvariantCulture) + 1;
                yield return (above.ToString(CultureInfo.InvariantCulture), bounds);
            }
            else if (key.EndsWith("Port", StringComparison.Ordinal))
            {
                yield return ("65536", bounds);
            }

            if (range is TimeRangeAttribute { Shortest.Ticks: > 0 })
            {
                yield return ("00:00:00", bounds);
            }
            else if (range is not null && Convert.ToDouble(range.Minimum, CultureInfo.InvariantCulture) > 0)
            {
                yield return ("0", bounds);
            }
        }
    }
}
