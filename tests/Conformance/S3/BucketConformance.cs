using MiniMilvus.Conformance.Objects;
using MiniMilvus.Conformance.Woodpecker;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.S3;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.Conformance.S3;

public abstract class BucketObjectStoreConformance(TestBucket bucket) : ObjectStoreConformance
{
    protected override async ValueTask<IObjectStore> OpenAsync() =>
        await S3ObjectStore.OpenAsync(await bucket.OptionsAsync() with { ListPageKeys = 3 }, TimeProvider.System, CancellationToken.None);

    protected override async ValueTask CloseAsync()
    {
        await TestBucket.CleanAsync(Store);
        ((S3ObjectStore)Store).Dispose();
    }
}

public abstract class BucketWoodpeckerConformance(TestBucket bucket) : WoodpeckerConformance
{
    private S3ObjectStore _objects = null!;

    public override async ValueTask InitializeAsync()
    {
        await base.InitializeAsync();
        _objects = await S3ObjectStore.OpenAsync(await bucket.OptionsAsync(), TimeProvider.System, CancellationToken.None);
    }

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await TestBucket.CleanAsync(_objects);
        _objects.Dispose();
    }

    protected override IWoodpecker Create(WoodpeckerOptions options, IStationSink stations, string writerId) =>
        new ObjectWoodpecker(_objects, LogMeta, options, Time, stations, writerId);
}

/// <summary>What only a real server can say.</summary>
public abstract class BucketProbeConformance(TestBucket bucket)
{
    private static readonly CancellationToken Never = CancellationToken.None;

    [Fact]
    public async Task The_bucket_honours_the_condition_of_its_profile_and_shows_what_was_written()
    {
        using var store = await S3ObjectStore.OpenAsync(await bucket.OptionsAsync(), TimeProvider.System, Never);
        var found = (await new ConditionalPutProbe(store, new Random(), TimeProvider.System).RunAsync(Never)).RequireSafe();
        Assert.Equal(ConditionalPuts.Honoured, found.ConditionalPuts);
        Assert.Empty(await store.ListAsync("", Never).ToListAsync());
    }

    /// <summary>Skipped for a user's bucket on a service that may support the conditional header of Alibaba OSS.</summary>
    [Fact]
    public async Task A_header_that_the_server_has_not_heard_of_is_found_to_be_ignored()
    {
        var profile = TestBucket.ForeignOptions?.Profile.Name;
        Assert.SkipUnless(profile is null or "generic" or "minio" or "s3", $"not applicable to the profile {profile}");
        var options = await bucket.OptionsAsync();
        var asOss = options with
        {
            Profile = S3Profile.Oss, Region = options.Region ?? "us-east-1", PathStyle = options.PathStyle ?? options.Profile.PathStyle
        };
        using var store = await S3ObjectStore.OpenAsync(asOss, TimeProvider.System, Never);
        var found = await new ConditionalPutProbe(store, new Random(), TimeProvider.System).RunAsync(Never);
        Assert.Contains(
            "x-oss-forbid-overwrite", Expect.Kind(ErrorKind.Invalid, () => found.RequireSafe()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_wrong_secret_is_refused_and_named()
    {
        var options = await bucket.OptionsAsync() with { Credentials = new S3Credentials("test-access", "not-the-secret") };
        var e = await Expect.KindAsync(ErrorKind.Invalid, async () => await S3ObjectStore.OpenAsync(options, TimeProvider.System, Never));
        Assert.Contains("test-access", e.Message, StringComparison.Ordinal);
        Assert.Contains(options.Bucket, e.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("not-the-secret", e.ToString(), StringComparison.Ordinal);
    }
}
