using MiniMilvus.Storage.S3;

namespace MiniMilvus.Conformance.S3;

[Collection(TestBucketTests.Name)]
public sealed class RealBucketObjectStoreTests(TestBucket bucket) : BucketObjectStoreConformance(bucket);

[Collection(TestBucketTests.Name)]
public sealed class RealBucketWoodpeckerTests(TestBucket bucket) : BucketWoodpeckerConformance(bucket);

[Collection(TestBucketTests.Name)]
public sealed class RealBucketProbeTests(TestBucket bucket) : BucketProbeConformance(bucket);

public sealed class TestBucketParsingTests
{
    [Fact]
    public void A_bucket_is_described_in_one_line()
    {
        var options = TestBucket.Parse(
            "profile=minio;endpoint=http://127.0.0.1:9000;bucket=tests;accessKey=id;secretKey=a=b;"
                + "rootPath=r;createBucket=true;pathStyle=false");
        Assert.Equal(("minio", "tests", "http://127.0.0.1:9000/", "r", true, false), (options.Profile.Name, options.Bucket,
            options.Endpoint!.ToString(), options.RootPath, options.CreatesBucket, options.PathStyle));
        Assert.Equal(new S3Credentials("id", "a=b"), options.Credentials);
        Assert.Null(TestBucket.Parse("profile=s3;region=eu-west-1;bucket=tests").Credentials);
        foreach (var bad in new[] { "bucket=tests", "profile=s3;region=a;bucket=tests;sekret=1", "profile=s3;bucket" })
        {
            Assert.Throws<FormatException>(() => TestBucket.Parse(bad));
        }
    }
}
