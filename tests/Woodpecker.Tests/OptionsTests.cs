using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Woodpecker.Tests;

/// <summary>A log that is given nothing of what it needs some of says so at once: it would wait for ever.</summary>
public sealed class OptionsTests
{
    public static TheoryData<string> Needed =>
    [
        nameof(WoodpeckerOptions.QueueBytesMax),
        nameof(WoodpeckerOptions.QueueEntriesMax),
        nameof(WoodpeckerOptions.ObjectGroupsInFlightMax),
        nameof(WoodpeckerOptions.ReadBytes),
        nameof(WoodpeckerOptions.ForeignPollInterval),
        nameof(WoodpeckerOptions.ForeignPollsPerMetadataLook),
        nameof(WoodpeckerOptions.StepTimeMax),
        nameof(WoodpeckerOptions.SegmentAgeMax),
    ];

    [Theory]
    [MemberData(nameof(Needed))]
    public void Option_out_of_bounds_is_refused_with_name_value_and_bounds(string name)
    {
        var options = new WoodpeckerOptions();
        var property = typeof(WoodpeckerOptions).GetProperty(name)!;
        var nothing = Activator.CreateInstance(property.PropertyType)!;
        property.SetValue(options, nothing);
        var e = Assert.Throws<MiniMilvusException>(() => Start(options));
        Assert.Equal(ErrorKind.Invalid, e.Kind);
        Assert.Matches($@"^WoodpeckerOptions\.{name}: expected \S+ to \S+, found '{nothing}'$", e.Message);
    }

    [Fact]
    public async Task Pause_between_requests_that_is_set_longer_than_the_longest_one_holds()
    {
        var (time, pause, requests) = (new ManualTime(), TimeSpan.FromSeconds(10), 0);
        var retry = new WoodpeckerOptions { ObjectRetryDelay = pause }.ObjectRetry(time);
        var done = retry.RunAsync(
            "put", _ => ++requests < 3 ? throw MiniMilvusException.Unavailable("busy") : new ValueTask<int>(requests), default).AsTask();
        var began = time.GetTimestamp();
        while (await Task.WhenAny(done, time.DueWithinAsync(pause)) != done)
        {
            time.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Equal(2 * pause, time.GetElapsedTime(began));
        Assert.Equal(3, await done);
    }

    private static LocalWoodpecker Start(WoodpeckerOptions options) => new(
        new SimulatedDisk(TimeProvider.System, seed: 1).Mount(),
        new MemoryMetaStore(TimeProvider.System),
        options,
        TimeProvider.System,
        NoStations.Instance,
        "writer");
}
