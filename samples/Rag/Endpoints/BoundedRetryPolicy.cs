using System.ClientModel.Primitives;
using System.Globalization;
using System.Text.RegularExpressions;

namespace MiniMilvus.Rag.Endpoints;

/// <summary>
/// The client library's retry policy, which backs off exponentially and honors Retry-After, with a limit on each wait. Neither a timeout
/// nor an input that is too long is retried.
/// </summary>
/// <param name="outlastsQuota">If a rate limit names no delay, the waits add up to more than a minute, the usual quota period.</param>
internal sealed partial class BoundedRetryPolicy(Uri address, Action<string> warn, TimeProvider clock, bool outlastsQuota = false)
    : ClientRetryPolicy(RetriesMax)
{
    public const int RetriesMax = 4;

    /// <summary>An endpoint that asks for more has usually run out of its daily quota, so its error is reported at once.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan SilentWaitMax = TimeSpan.FromSeconds(10);

    /// <summary>Whether the reply reports a rate limit that is worth waiting for.</summary>
    public static bool IsThrottled(PipelineResponse? response) => response is { Status: 429 }
        && (SecondsAskedBy(response) ?? 0) <= WaitMax.TotalSeconds && !Exhausted().IsMatch(response.BufferContent().ToString());

    protected override bool ShouldRetry(PipelineMessage message, Exception? exception) =>
        exception is not OperationCanceledException && base.ShouldRetry(message, exception) && GetNextDelay(message, 1) <= WaitMax
        && !ModelEndpoints.SaysTooLong(message.Response) && (message.Response?.Status != 429 || IsThrottled(message.Response));

    protected override TimeSpan GetNextDelay(PipelineMessage message, int tryCount)
    {
        var seconds = IsThrottled(message.Response) ? SecondsAskedBy(message.Response!) ?? (outlastsQuota ? 5 << (tryCount - 1) : 0) : 0;
        return TimeSpan.FromSeconds(Math.Max(seconds, base.GetNextDelay(message, tryCount).TotalSeconds));
    }

    protected override Task WaitAsync(TimeSpan time, CancellationToken cancellationToken)
    {
        if (time > SilentWaitMax)
        {
            warn($"{address.Host} is busy; retrying in {time.TotalSeconds:F0} s.");
        }
        return Task.Delay(time, clock, cancellationToken);
    }

    private static double? SecondsAskedBy(PipelineResponse response)
    {
        var text = response.Headers.TryGetValue("Retry-After", out var value) ? value : Delay().Match($"{response.BufferContent()}").Value;
        return double.TryParse(text, CultureInfo.InvariantCulture, out var seconds) ? Math.Ceiling(seconds) : null;
    }

    /// <summary>Gemini names its delay only in the body.</summary>
    [GeneratedRegex("""(?<="retryDelay"\s*:\s*"|(retry|try again) (in|after) )[0-9.]+(?= ?s)""", RegexOptions.IgnoreCase)]
    private static partial Regex Delay();

    [GeneratedRegex("insufficient_quota|PerDay")]
    private static partial Regex Exhausted();
}
