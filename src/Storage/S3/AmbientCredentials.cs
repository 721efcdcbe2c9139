using Amazon.Runtime;
using Amazon.Runtime.Credentials;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Storage.S3;

/// <summary>
/// The credentials of the AWS default chain, fetched before each request. If AWSSDK fetched them inside the request, it would ignore the
/// deadline, and the issuer's errors would look like the bucket's: a 404 would mean that an object is absent (W11).
/// </summary>
internal sealed class AmbientCredentials(string bucket) : AWSCredentials
{
    private volatile Task<ImmutableCredentials>? _fetch;
    private volatile ImmutableCredentials? _current;

    /// <summary>Completes at once unless the credentials that AWSSDK has cached are about to expire.</summary>
    /// <param name="deadline">Includes <paramref name="caller"/>.</param>
    public async ValueTask RefreshAsync(CancellationToken deadline, CancellationToken caller)
    {
        // A fetch cannot be cancelled, so requests share it instead of piling up behind a silent issuer.
        var fetch = _fetch is { IsCompleted: false } running ? running : _fetch = FetchAsync();
        try
        {
            _current = await fetch.WaitAsync(deadline);
        }
        catch (Exception e)
        {
            caller.ThrowIfCancellationRequested();
            var cause = e is OperationCanceledException ? "timed out" : Describe(e);
            throw MiniMilvusException.Unavailable($"cannot obtain AWS credentials for {bucket}: {cause}");
        }
    }

    public override ImmutableCredentials GetCredentials() => _current!;

    private static async Task<ImmutableCredentials> FetchAsync() =>
        await (await DefaultAWSCredentialsIdentityResolver.GetCredentialsAsync()).GetCredentialsAsync();

    private static string Describe(Exception e) => e.Message.ReplaceLineEndings(" ").Trim()
        + (e is not AmazonServiceException && e.InnerException is { } inner ? $" ({Describe(inner)})" : "");
}
