using MiniMilvus.Conformance.S3;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.S3;
using MiniMilvus.Woodpecker;
using MiniMilvus.Woodpecker.Standalone;

namespace MiniMilvus.Conformance.Standalone;

public sealed class BucketLocationTests
{
    [Fact]
    public void Url_names_the_bucket_path_and_region() => Assert.Equal(
        new S3Options { Profile = S3Profile.S3, Bucket = "shop", RootPath = "a b/c", Region = "eu-west-1" },
        BucketLocation.Parse("s3://shop/a b/c/?region=eu-west-1"));

    [Theory]
    [InlineData("gs://shop/a")]
    [InlineData("s3://key:secret@shop/a")]
    [InlineData("s3://localhost:9000/shop")]
    [InlineData("s3://shop/a?key=secret")]
    [InlineData("s3://shop/a?endpoint=")]
    public void Malformed_url_is_rejected_without_quoting_it(string url) =>
        Assert.DoesNotContain("secret", Expect.Kind(ErrorKind.Invalid, () => BucketLocation.Parse(url)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("If-Match", OnCondition.Ignores)]
    [InlineData("If-Match", OnCondition.Rejects)]
    [InlineData("If-None-Match", OnCondition.Ignores)]
    [InlineData("If-None-Match", OnCondition.Rejects)]
    public async Task Store_that_cannot_fence_is_rejected(string header, OnCondition behavior)
    {
        await using var server = await FakeS3.StartAsync();
        var bucket = server.As(S3Profile.Generic).Options(S3Profile.Generic);
        await (await DurableLog.OpenAsync(bucket, "existing")).DisposeAsync();
        server.Conditions[header] = behavior;
        await Expect.KindAsync(ErrorKind.Invalid, () => DurableLog.OpenAsync(bucket, "existing"));
        var error = await Expect.KindAsync(ErrorKind.Invalid, () => DurableLog.OpenAsync(bucket, "orders"));
        Assert.Equal(ErrorReason.NotSupported, error.Reason);
    }

    [Fact]
    public async Task Existing_log_is_probed_with_four_requests()
    {
        await using var server = await FakeS3.StartAsync();
        var bucket = server.As(S3Profile.Generic).Options(S3Profile.Generic);
        await (await DurableLog.OpenAsync(bucket, "orders")).DisposeAsync();
        server.Requests.Clear();
        await using var log = await DurableLog.OpenAsync(bucket, "orders");
        Assert.Equal(4, server.Requests.Count(r => r.Key.Contains(ConditionalPutProbe.Scratch, StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Writer_and_reader_open_although_their_first_requests_fail()
    {
        await using var server = await FakeS3.StartAsync();
        var bucket = server.As(S3Profile.Generic).Options(S3Profile.Generic);
        Fail("LIST", "GET");
        await using var log = await DurableLog.OpenAsync(bucket, "orders");
        Fail("LIST", "GET", "LIST");
        await using var reader = await DurableLogReader.OpenAsync(bucket, "orders");
        Assert.Empty(server.Faults);

        void Fail(params string[] methods) =>
            Array.ForEach(methods, method => server.Faults.Enqueue(new S3Fault(method) { Status = 503, Code = "SlowDown" }));
    }
}
