namespace MiniMilvus.Core.Errors;

/// <summary>
/// A package that a program on MiniMilvus.Embedded.Core may lack. Each feature requires its package before it uses the package's types.
/// Native AOT replaces a whole method with a throw if it uses a missing type, or a class with a field of one. Code that other features
/// share must therefore reach such a class through a separate method.
/// </summary>
public sealed class OptionalPackage
{
    private readonly Lazy<Type?> _probe;

    private OptionalPackage(string name, Func<Type?> probe) => (Name, _probe) = ($"MiniMilvus.Embedded.{name}", new(probe));

    // The trimmer and the native compiler keep a type that is named in a literal argument of Type.GetType.
    public static OptionalPackage Parquet { get; } = new("Parquet", () => Type.GetType("ParquetSharp.ParquetFileReader, ParquetSharp"));

    public static OptionalPackage S3 { get; } = new("S3", () => Type.GetType("Amazon.S3.AmazonS3Config, AWSSDK.S3"));

    public static OptionalPackage Etcd { get; } = new("Etcd", () => Type.GetType("Etcdserverpb.RangeRequest, dotnet-etcd"));

    public static OptionalPackage Geometry { get; } =
        new("Geometry", () => Type.GetType("NetTopologySuite.Operation.RelateNG.RelateNG, NetTopologySuite"));

    public static OptionalPackage Languages { get; } =
        new("Languages", () => Type.GetType("MiniMilvus.Languages.JiebaData, MiniMilvus.Languages"));

    public string Name { get; }

    public bool IsPresent => _probe.Value is not null;

    /// <summary>Throws Invalid if the package is missing.</summary>
    public void Require(string feature)
    {
        if (!IsPresent)
        {
            throw MiniMilvusException.Invalid(ErrorReason.NotSupported, $"{feature} needs the package {Name}; add it to your project");
        }
    }
}
