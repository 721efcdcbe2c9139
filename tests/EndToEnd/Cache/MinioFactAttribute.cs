namespace MiniMilvus.EndToEnd;

/// <summary>A fact that is skipped if MinIO is missing.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class MinioFactAttribute : FactAttribute
{
    /// <param name="needsSmallDisk">Whether it is also skipped if no <see cref="SmallDisk"/> can be mounted.</param>
    public MinioFactAttribute(bool needsSmallDisk = false) =>
        Skip = !Tools.IsOnPath("minio") ? "minio is not installed (./test.sh --install installs it)"
            : needsSmallDisk ? new SmallDiskFactAttribute().Skip
            : null;
}
