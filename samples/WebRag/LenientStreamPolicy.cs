using System.ClientModel.Primitives;
using System.IO.Pipelines;
using System.Text;
using System.Text.RegularExpressions;

// Adapts the OpenAI library to compatible servers: it would reject an empty finish reason, and skip an error inside the stream.
internal sealed partial class LenientStreamPolicy : PipelinePolicy
{
    public override void Process(PipelineMessage message, IReadOnlyList<PipelinePolicy> pipeline, int currentIndex) =>
        ProcessNext(message, pipeline, currentIndex);

    public override async ValueTask ProcessAsync(PipelineMessage message, IReadOnlyList<PipelinePolicy> pipeline, int currentIndex)
    {
        await ProcessNextAsync(message, pipeline, currentIndex);
        if (message is { BufferResponse: false, Response: { IsError: false, ContentStream: { } source } response })
        {
            var pipe = new Pipe();
            response.ContentStream = pipe.Reader.AsStream();
            _ = CopyAsync(source, pipe.Writer, message.CancellationToken);
        }
    }

    private static async Task CopyAsync(Stream source, PipeWriter target, CancellationToken ct)
    {
        try
        {
            using var reader = new StreamReader(source);
            while (await reader.ReadLineAsync(ct) is { } line)
            {
                if (Error().IsMatch(line))
                {
                    throw new IOException(line["data:".Length..].Trim());
                }

                var corrected = EmptyFinishReason().Replace(line, "null");
                if ((await target.WriteAsync(Encoding.UTF8.GetBytes(corrected + "\n"), ct)).IsCompleted)
                {
                    break;
                }
            }

            await target.CompleteAsync();
        }
        catch (Exception e)
        {
            await target.CompleteAsync(e); // The reader rethrows it.
        }
    }

    [GeneratedRegex(@"^data:.*""error""\s*:\s*[{""]")]
    private static partial Regex Error();

    [GeneratedRegex(@"(?<=""finish_reason""\s*:\s*)""""")]
    private static partial Regex EmptyFinishReason();
}
