/** The Python packages of the test programs. */

// Installing a package costs more than most tests that use it, so the tests share these two environments.
export const DATABASE_PACKAGES = [
  "psycopg[binary]==3.3.11",
  "psycopg2-binary==2.9.13",
  "pymysql==1.2.4",
  "aiomysql==0.3.2",
  "sqlalchemy[asyncio]==2.1.11",
  "django==6.1.4",
  "alembic==1.21.0",
  "fastapi==0.171.0",
  "uvicorn==0.59.1",
];
export const WORKER_PACKAGES = [
  "celery==5.7.0",
  "apscheduler==3.11.4",
  "sqlalchemy==2.1.11",
  "gunicorn==27.0.1",
  "uvicorn==0.59.1",
  "freezegun==1.5.5",
  "time-machine==3.6.0",
  "setuptools==84.2.1",
];
